package protocol

// CallersMistakes are the error reasons that the caller is responsible for, so that even a healthy cluster returns
// them.
var CallersMistakes = []string{
	BadKey, BadRequest, ValueTooLong, ResponseTooLong, WrongMethod, WrongMachine, WrongCluster, WrongHost, SessionEnded,
	SessionOvertaken, Forgotten, TooSlow,
}
