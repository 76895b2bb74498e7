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

func TestARelayThatAFullLeaderRefusesGetsTheAdviceOnTheLimit(t *testing.T) {
	err := fmt.Errorf("%w: the leader is a:5225, and a relay was refused: the leader has reached --max-conns", client.ErrUnavailable)
	if advice := new(SecretsFolder).adviceOn(err); !strings.Contains(advice, "raise its --max-conns") {
		t.Errorf("advice: %s", advice)
	}
}
