package guard

// These names are for the tests that run whole services, which must be in another package.

var (
	Audiences     = audiences
	LackOf        = lackOf
	LacksDecision = lacksDecision
)
