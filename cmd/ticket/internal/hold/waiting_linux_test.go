package hold

import (
	"bufio"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/cmd/ticket/internal/input"
	"ticketing/cmd/ticket/internal/output"
	"ticketing/test/kit/terminal"
)

func TestWaitingIsShownOnlyToAPersonWhoWaits(t *testing.T) {
	master, slave := terminal.Open(t)
	var piped strings.Builder
	synctest.Test(t, func(*testing.T) {
		for _, out := range []*output.Streams{{Stderr: slave, Quiet: true}, {Stderr: slave, JSON: true}, {Stderr: &piped}} {
			showWaiting(out, "nothing", input.Forever)
		}
		out := &output.Streams{Stderr: slave}
		showWaiting(out, "a moment", input.Forever)()
		<-time.After(time.Minute)
		showWaiting(out, "this", input.Forever)
		<-time.After(time.Minute)
	})
	slave.Close()
	if line, _ := bufio.NewReader(master).ReadString('\n'); line != "ticket: waiting for this\r\n" || piped.Len() > 0 {
		t.Errorf("the terminal shows %q, the pipe %q", line, &piped)
	}
}
