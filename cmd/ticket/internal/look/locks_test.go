package look

import (
	"strings"
	"testing"

	"ticketing/cmd/ticket/internal/output"
	"ticketing/internal/api"
)

func TestLockTableShowsLimitPlaceAndHolder(t *testing.T) {
	for want, l := range map[string]HeldLock{
		" 1 - -":         {Holders: 1, Limit: 1},
		" 3 2 x:1":       {Holders: 1, Limit: 3, Place: new(2), Client: api.Client{Address: "x:1"}},
		` shared - "\a"`: {Holders: 1, Client: api.Client{Note: "\a"}},
	} {
		if got := strings.Join(strings.Fields(LockTable([]HeldLock{l}, true, output.InSeconds).Render(false)), " "); !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want it to end in %q", got, want)
		}
	}
}
