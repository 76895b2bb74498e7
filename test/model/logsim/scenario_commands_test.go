package logsim

import (
	"strings"
	"testing"
)

func TestAnElectionTimeoutNeedsAHeartbeatInterval(t *testing.T) {
	for _, settings := range []string{"election=500ms", "election=500ms heartbeat=0ms", "election=500ms heartbeat=-1ms"} {
		_, err := RunScenario("file", "cluster 3 "+settings+"\n")
		if err == nil || !strings.HasPrefix(err.Error(), "file:1:") {
			t.Errorf("%s: got %v, want an error in line 1", settings, err)
		}
	}
}
