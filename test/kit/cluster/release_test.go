package cluster

import (
	"strings"
	"testing"
)

func TestMissingCommitSaysHowToFetchIt(t *testing.T) {
	missing := Release{Name: "0.0.0", Commit: strings.Repeat("1", 40)}
	if err := missing.findCommit(); err == nil || !strings.Contains(err.Error(), "git fetch origin "+missing.Commit) {
		t.Errorf("got %v, want the command that fetches the commit", err)
	}
}
