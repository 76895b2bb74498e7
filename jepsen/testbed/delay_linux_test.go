package testbed

import (
	"os"
	"testing"
	"time"

	"ticketing/test/kit/need"
)

func TestADelayBetweenNamespacesAlsoHoldsBackTCPsOwnPackets(t *testing.T) {
	need.Slow(t)
	need.Capability(t, Missing("netns"))
	if _, err := os.Stat("/dev/net/tun"); err != nil {
		need.Capability(t, "the device /dev/net/tun")
	}
	w := newTestLinks(t, true)
	const delay = 50 * time.Millisecond
	w.must(w.Delay(1, 2, delay))
	w.must(w.Delay(2, 1, delay))
	began := time.Now()
	one := w.dial(1, 2)
	if took := time.Since(began); took < 2*delay {
		t.Errorf("TCP's handshake took %v, with a delay of %v each way", took, delay)
	}
	two := w.accept(2)

	w.must(w.Cut(1, 2))
	w.must(w.Delay(1, 2, 0))
	say(t, one, "late")
	wantSilence(t, two)
	w.must(w.Heal(1, 2))
	wantData(t, two, "late")
}
