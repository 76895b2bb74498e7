package credentials

import (
	"sync"
	"sync/atomic"
	"testing"
)

func TestEachRefusalIsReportedOnceWhileTheReporterIsReplaced(t *testing.T) {
	secrets, err := Secrets("--secrets", newFolder(t).write("s", "right\n"))
	if err != nil {
		t.Fatal(err)
	}
	clients := &Clients{Unnamed: secrets}
	session, _ := clients.Authenticate([]byte("wrong"), "")
	var reported atomic.Int32
	report := func(*DeniedError) { reported.Add(1) }
	clients.OnDenied(report)

	var replacing sync.WaitGroup
	replacing.Go(func() { clients.OnDenied(report) })
	err = session.Check(Write, "k")
	replacing.Wait()
	if err == nil || reported.Load() != 1 {
		t.Errorf("got %v and %d reports, want a refusal and one report", err, reported.Load())
	}
}
