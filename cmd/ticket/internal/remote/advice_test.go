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

func TestTheAdviceOnARefusedRelayFitsItsReason(t *testing.T) {
	for reason, want := range map[string]string{
		"the leader has reached --max-conns":             "raise its --max-conns",
		"the leader does not accept the client's secret": "--auth-token-file",
		"the follower does not reach the leader either":  "reaches the leader",
	} {
		err := fmt.Errorf("%w: the leader is a:5225, and a relay was refused: %s", client.ErrUnavailable, reason)
		if advice := new(SecretsFolder).adviceOn(err); !strings.Contains(advice, want) {
			t.Errorf("%s: %s", reason, advice)
		}
	}
}
