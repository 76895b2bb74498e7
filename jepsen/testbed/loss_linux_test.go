package testbed

import (
	"testing"

	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

func TestLostPacketsAreCountedAndSentAgain(t *testing.T) {
	need.Slow(t)
	need.Program(t, "nft")
	need.Capability(t, Missing("nftables"))
	w := newTestLinks(t, true)
	one, two := w.connect(1, 2)
	lost := func() int64 {
		count, err := w.LostPackets()
		w.must(err)
		return count
	}

	w.must(w.LosePackets(100))
	say(t, one, "late")
	wantSilence(t, two)
	w.must(w.LosePackets(0))
	wantData(t, two, "late")
	if count := lost(); count != 0 {
		t.Errorf("%d packets were lost after the fault", count)
	}

	w.must(w.LosePackets(10))
	require.Eventually(t, "a packet is lost, while all data arrives", func() bool {
		say(t, two, "lossy")
		wantData(t, one, "lossy")
		return lost() > 0
	})
}
