package testbed

import (
	"os"
	"strings"
	"testing"

	"ticketing/internal/api"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/need"
)

func TestOnlyTheFoundersSkipTheWaitingPeriod(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	for name, old := range map[string]string{"one program": "", "with an old one": cluster.Build(t, ticketd)} {
		t.Run(name, func(t *testing.T) {
			s := begin(t, Options{Waits: true, OldProgram: old})
			s.must(s.Stop(1))
			s.UseOldProgram(1, old != "")
			s.must(s.Start(1))
			for n := 1; n <= 3; n++ {
				if got := s.status(n).Settings[api.SettingGrantAfter]; got != "30s" {
					t.Errorf("node %d runs with --grant-after %s", n, got)
				}
				if strings.Contains(s.wholeLog(n), "waiting period") {
					t.Errorf("node %d has waited", n)
				}
			}
		})
	}
}

func TestNoMarksAreLeft(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	s := begin(t, Options{Waits: true})
	exists := func(file string) bool { _, err := os.Lstat(file); return err == nil }
	for _, file := range s.Machine(1).Marks() {
		if !exists(file) {
			t.Errorf("the nodes keep no mark %s", file)
		}
	}
	s.must(s.Close())
	for _, file := range s.Machine(1).Marks() {
		if exists(file) {
			t.Errorf("%s is left", file)
		}
	}
}
