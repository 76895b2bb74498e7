package hold

import (
	"os"
	"testing"
	"time"
)

func TestTheDefaultNotice(t *testing.T) {
	for lease, want := range map[time.Duration]time.Duration{time.Second: 250 * time.Millisecond, time.Hour: 10 * time.Second} {
		var f RunFlags
		if got := f.stopBefore(lease); got != want {
			t.Errorf("lease %v: got %v, want %v", lease, got, want)
		}
		if f.NoKeep = true; f.stopBefore(lease) != 0 {
			t.Errorf("lease %v with --no-keep: got %v", lease, f.stopBefore(lease))
		}
	}
}

func TestSetUserIDProgramsAreRecognised(t *testing.T) {
	file, owner := t.TempDir()+"/program", os.Geteuid()
	if err := os.WriteFile(file, nil, 0o600); err != nil || changesUser(file, owner+1) {
		t.Fatalf("an ordinary file counts; error %v", err)
	}
	if err := os.Chmod(file, 0o600|os.ModeSetuid); err != nil {
		t.Fatal(err)
	}
	if !changesUser(file, owner+1) || changesUser(file, owner) || changesUser(file, 0) {
		t.Error("only users other than the owner and root need the warning")
	}
}
