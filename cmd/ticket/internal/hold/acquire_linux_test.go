package hold

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"ticketing/client"
	"ticketing/cmd/ticket/internal/output"
	"ticketing/cmd/ticket/internal/remote"
	"ticketing/server/servertest"
	"ticketing/test/kit/require"
)

func TestOnlyTheDefaultWaitLastsToTheNearEndOfAWaitingPeriod(t *testing.T) {
	out := &output.Streams{Stderr: io.Discard}
	g := &remote.Globals{Addr: servertest.Start(t).Addrs(), Out: out}
	near, far := &client.WaitingPeriodError{Remaining: 30 * time.Second}, &client.WaitingPeriodError{Remaining: 31 * time.Second}
	for _, c := range []struct {
		args, variable string
		refusal        error
		tries          int
	}{
		{"run k -- true", "", near, 2},
		{"acquire k --lease 1m", "", near, 2},
		{"run k -- true", "", far, 1},
		{"run k -- true", "", client.ErrTimeout, 1},
		{"run k --wait 30s -- true", "", near, 1},
		{"run k -- true", "30s", near, 1},
		{"run k -n -- true", "", near, 1},
	} {
		t.Setenv("TICKET_WAIT", c.variable)
		var commands struct {
			Run     RunFlags     `cmd:""`
			Acquire AcquireFlags `cmd:""`
		}
		require.Value(kong.Must(&commands).Parse(strings.Fields(c.args)))
		f, tries := &commands.Run.lockFlags, 0
		if commands.Acquire.Key != "" {
			f = &commands.Acquire.lockFlags
		}
		_, err := f.connectAndAcquire(t.Context(), g, out, "k", acquirer{acquire: func(ctx context.Context, _ *client.Client, wait time.Duration) error {
			deadline, _ := ctx.Deadline()
			if tries++; tries == 2 && (wait != near.Remaining+periodMargin || time.Until(deadline) < wait) {
				t.Errorf("%+v: the second try waits for %v, and has until %v", c, wait, deadline)
			}
			return c.refusal
		}})
		if tries != c.tries || !errors.Is(err, c.refusal) {
			t.Errorf("%+v: %d tries, and %v", c, tries, err)
		}
	}
}
