package remote

import (
	"fmt"
	"strings"
	"testing"

	"ticketing/client"
)

func TestAFullMemberDoesNotHideTheAdviceOnAMissingLeader(t *testing.T) {
	err := fmt.Errorf("%w: %w (b:5225: too_many_connections)", client.ErrUnavailable, client.ErrNoLeader)
	if advice := new(SecretsFolder).adviceOn(err); !strings.Contains(advice, "majority") || !strings.Contains(advice, "--max-conns") {
		t.Errorf("advice: %s", advice)
	}
}
