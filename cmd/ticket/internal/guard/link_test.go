package guard

import "testing"

func TestMessagesKeepTheNumbersOfTheReleases(t *testing.T) {
	released := []kind{
		msgRenewed, msgRevoked, msgSignal, msgJoin, msgReady, msgWitnessed, msgStarted,
		msgFailed, msgSuspended, msgLost, msgDraining, msgInterrupted, msgGotSIGINT, msgFinished,
		msgLease, msgStopBefore, msgEnding, msgAwaiting, msgRefused, msgStuck, msgTimeLimit, msgTimedOut,
	}
	for i, k := range released {
		if want := kind(i + 1); k != want {
			t.Errorf("the message that has the number %d in the last release now has %d", want, k)
		}
	}
}
