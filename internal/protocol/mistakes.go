package protocol

// CallersMistakes are the reasons for which a healthy cluster refuses a request, too.
var CallersMistakes = []string{
	BadKey, BadRequest, ValueTooLong, ResponseTooLong, WrongMethod, WrongMachine, WrongCluster, WrongHost, SessionEnded,
	SessionOvertaken, Forgotten, TooSlow,
}
