package dial

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// behave acts as its address says.
func behave(ctx context.Context, addr string) (string, error) {
	switch addr {
	case "refuses":
		return "", errors.New("refused")
	case "silent":
		<-ctx.Done()
	case "slow":
		<-time.After(1900 * time.Millisecond)
	case "late":
		<-ctx.Done()
		return addr, nil
	}
	return addr, ctx.Err()
}

func TestFirst(t *testing.T) {
	for _, c := range []struct {
		addrs, want, discarded string
		took                   time.Duration
	}{
		{"a b", "a", "", 0},
		{"refuses refuses a", "a", "", 0},
		{"silent a", "a", "", headStart},
		{strings.Repeat("silent ", 18) + "a", "a", "", 1800 * time.Millisecond},
		{"slow silent refuses", "slow", "", 1900 * time.Millisecond},
		{"late a", "a", "late", headStart},
		{"silent refuses", "context deadline exceeded; refused", "", 2 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			began, discarded := time.Now(), ""
			got, _, err := First(ctx, strings.Fields(c.addrs), behave, func(s string) { discarded += s })
			if err != nil {
				got = err.Error()
			}
			if got != c.want || discarded != c.discarded || time.Since(began) != c.took {
				t.Errorf("%+v: got %q after %v, discarded %q", c, got, time.Since(began), discarded)
			}
		})
	}
}

func TestResolve(t *testing.T) {
	lookup := func(context.Context, string) ([]string, error) { return []string{"::1", "127.0.0.2"}, nil }
	for addr, want := range map[string]string{"a.test:1": "[::1]:1 127.0.0.2:1", ":1": ":1", "[::1%lo]:1": "[::1%lo]:1"} {
		if got, err := Resolve(t.Context(), lookup, addr); err != nil || !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: got %q, %v", addr, got, err)
		}
	}
}
