package history_test

import (
	"testing"

	"ticketing/test/model/history"
)

// In the stories of stamps, connection 1 learns the log time 100, and connection 2 then learns 200. Key a is held until 3 s.
const (
	twoJobs = aHeld + `
		0.2 0.3 1 - C = C 100
		0.4 0.5 2 - C = C 200
		3.0 3.1 8 a R/8 = R
	`
	// The second job asks first, and both are known to be queued.
	bothQueued = "1.1 1.2 2 z R/99 = N\n 2.1 2.2 1 z R/99 = N\n"
)

func TestRightStoriesOfStamps(t *testing.T) {
	f := explained(t)
	f("the earlier stamp passes a waiter", calm, twoJobs+bothQueued+`
		1.0 4.1 2 a S/9/9/1/2/0/1//200 = G 11 a 9
		2.0 3.1 1 a S/9/9/1/1/0/1//100 = G 10 a 9
		4.0 4.1 1 a R/10               = R`)
	f("also one without a stamp", calm, twoJobs+bothQueued+`
		1.0 4.1 2 a A/9/9              = A 11
		2.0 3.1 1 a S/9/9/1/1/0/1//100 = G 10 a 9
		4.0 4.1 1 a R/10               = R`)
	f("a stamp that nobody was told may be the earliest", calm, twoJobs+bothQueued+`
		1.0 4.1 2 a A/9/9            = A 11
		2.0 3.1 1 a S/9/9/1/1/0/1//1 = G 10 a 9
		4.0 4.1 1 a R/10             = R`)
	f("the later job may have got the key before the earlier one was queued", calm, twoJobs+`
		1.0 3.2 2 a S/9/9/1/2/0/1//200 = G 10 a 9
		2.9 4.1 1 a S/9/9/1/1/0/1//100 = G 11 a 9
		3.0 3.1 1 z R/99               = N
		4.0 4.1 2 a R/10               = R`)
	f("a waiter that inherits a position cannot improve it", calm, twoJobs+bothQueued+`
		1.0 3.1 2 a S/9/9/1/2/0/1//200 = G 10 a 9
		1.5 1.6 3 a S/9/9/1/1/0/1      = ?
		2.0 4.1 1 a S/9/9/1/1/1/1//100 = G 11 a 9
		4.0 4.1 2 a R/10               = R`)
	f("a call with a holder ID inherits the stamp of another", calm, twoJobs+bothQueued+`
		1.0 4.1 2 a S/9/9/1/2/0/1//200  = G 11 a 9
		1.5 2.1 3 a S/9/9/1/3/0/1/j/100 = superseded
		2.0 3.1 1 a S/9/9/1/1/0/1/j     = G 10 a 9
		4.0 4.1 1 a R/10                = R`)
}

func TestWrongStoriesOfStamps(t *testing.T) {
	const stampWaits = twoJobs + bothQueued + "2.0 4.1 1 a S/9/9/1/1/0/1//100 = G 11 a 9\n 4.0 4.1 2 a R/10 = R\n"
	const otherWaits = twoJobs + bothQueued + "1.0 4.1 2 a A/9/9 = A 11\n 4.0 4.1 1 a R/10 = R\n"
	refuseAll(t, calm, []wrongStory{
		{"a later stamp that has asked first", history.Fair, stampWaits + "1.0 3.1 2 a S/9/9/1/2/0/1//200 = G 10 a 9"},
		{"a later job without a stamp", history.Fair, stampWaits + "1.0 3.1 2 a A/9/9 = A 10"},
		{"the earlier stamp times out", history.Fair, twoJobs + bothQueued + "1.0 3.1 2 a A/9/9 = A 10\n 2.0 5.1 1 a S/3/9/1/1/0/1//100 = T"},
		{"a stamp from after the waiter was queued", history.Fair, otherWaits + "1.5 1.6 1 - C = C 300\n 2.0 3.1 1 a S/9/9/1/1/0/1//300 = G 10 a 9"},
		{"a stamp in the future", history.Fair, otherWaits + "1.5 1.6 1 - C = C 300\n 2.0 3.1 1 a S/9/9/1/1/0/1//900 = G 10 a 9"},
		{"a log time that goes back", history.Answers, twoJobs + "1.0 1.1 3 - C = C 150"},
	})
}

func TestARedirectedWaiterMayKeepItsKeys(t *testing.T) {
	const refused = "2.0 2.1 2 b A/0/9 = T\n"
	explained(t)("it names several", calm, refused+"0.2 1.0 1 a+b S/5/9/1/1/0/1 = M")
	refuseAll(t, calm, []wrongStory{
		{"it names one", history.Linearizable, refused + "0.2 1.0 1 b S/5/9/1/1/0/1 = M"},
		{"it does not wait", history.Linearizable, refused + "0.2 0.25 1 a+b S/0/9/1/1/0/1 = M"},
		{"its wait is over", history.Linearizable, "20 20.1 2 b A/0/9 = T\n 0.2 1.0 1 a+b S/5/9/1/1/0/1 = M"},
	})
}

func TestARetryMayLearnThatItsWaiterHasEnded(t *testing.T) {
	const retried = aHeld + "0.2 0.3 1 a S/1/9/1/1/0/1/j = M\n 8.0 8.1 3 a S/1/9/1/1/1/1/j = superseded\n"
	explained(t)("after a release by its ID", calm, retried+"0.5 0.6 2 a O/j = N")
	refuseAll(t, calm, []wrongStory{{"without another call", history.Answers, retried}})
}

func TestARetryMayMeetALaterTryWithItsID(t *testing.T) {
	explained(t)("that has got the key", calm, aHeld+`
		0.2 0.3 1 a S/9/9/1/1/0/1/j = ?
		1.0 1.1 8 a R/8             = R
		2.0 2.1 2 a S/0/9/1/2/0/1/j = G 10 a 9
		3.0 3.1 3 a S/6/9/1/1/1/1/j = superseded`)
}

func TestTheRetryOfALostGrantMayPassEarlierWaiters(t *testing.T) {
	// Connection 2 waits before the first try is sent, and the retry is known to have waited too.
	story := func(first, retry string) string {
		return aHeld + `
			0.2 4.1 2 a A/9/9 = A 13
			0.3 0.4 2 z R/99  = N
			1.0 1.1 1 ` + first + ` = ?
			2.0 3.1 3 ` + retry + `
			2.1 2.2 3 z R/99  = N
			3.0 3.1 8 a R/8   = R
			4.0 4.1 3 a R/12  = R
		`
	}
	oneKey := story("a Q/9/9/1/1/0", "a Q/8/9/1/1/1 = A 12")
	standalone := calm
	standalone.TakeOverExpired = true
	explained(t)("in a standalone server", standalone, oneKey)
	explained(t)("for a pool", calm, "0.0 0.1 9 b A/0/1 = A 9\n 1.5 1.6 9 b A/0/9 = A 11\n"+
		story("a+b S/9/9/1/1/0/1", "a+b S/8/9/1/1/1/1 = G 12 a 9"))
	refuseAll(t, calm, []wrongStory{{"for one key in a cluster", history.Fair, oneKey}})
}
