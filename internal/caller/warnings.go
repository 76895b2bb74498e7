package caller

// These are the messages of the two warnings of a Client that ticket does not print, because cron would mail them.
const (
	ShortenedLeaseWarning = "the server's --max-lease has shortened the default lease, so a shorter pause or outage now costs a lock"
	WaitingPeriodWarning  = "a call was refused, although its key may be free"
)
