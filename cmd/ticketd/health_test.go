package main

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ticketing/internal/api"
	"ticketing/test/kit/cluster"
)

// awaitPage waits until a route answers with a status code and a text.
func (s *process) awaitPage(path string, code int, text string) {
	s.t.Helper()
	for end := time.Now().Add(patience); ; <-time.After(20 * time.Millisecond) {
		got, body := s.get(path)
		if got == code && strings.Contains(body, text) {
			return
		}
		if time.Now().After(end) {
			s.t.Fatalf("%s never gave %d with %q, but %d:\n%s", path, code, text, got, body)
		}
	}
}

func (c *trio) member(n int) *process { return &process{&cluster.Server{HTTP: c.HTTP(n)}, c.t} }

// awaitHealthy waits until every member knows that the cluster would survive a loss.
func (c *trio) awaitHealthy() {
	c.t.Helper()
	for n := 1; n <= 3; n++ {
		c.settle(func() error {
			if s := c.status(n); !s.SurvivesLoss || s.Problem != nil {
				return fmt.Errorf("node %d says %+v about %+v", n, s.Problem, s.Members)
			}
			return nil
		})
		c.member(n).awaitPage("/metrics", http.StatusOK, "ticketd_cluster_faults 0\n")
	}
}

// awaitSick waits until one member is not ready, and the others are ready and know why.
func (c *trio) awaitSick(sick int, condition, reason string) {
	c.t.Helper()
	c.member(sick).awaitPage("/readyz", http.StatusServiceUnavailable, reason)
	for _, n := range []int{sick%3 + 1, (sick+1)%3 + 1} {
		c.settle(func() error {
			if s := c.status(n); !s.Ready || s.SurvivesLoss || s.Problem == nil || s.Members[sick-1].Condition != condition {
				return fmt.Errorf("node %d says %+v about %+v", n, s.Problem, s.Members)
			}
			return nil
		})
		c.member(n).awaitPage("/metrics", http.StatusOK, "ticketd_cluster_faults 1\n")
	}
}

func TestAnIdleStandaloneServerReportsItsHungDiskAndRecovers(t *testing.T) {
	t.Parallel()
	trigger := filepath.Join(t.TempDir(), "stall")
	s := serveEnv(t, []string{stallVariable + "=" + trigger}, "--data-dir", t.TempDir())
	s.awaitPage("/metrics", http.StatusOK, "ticketd_disk_hung 0\n")
	write(t, trigger, "")
	s.awaitPage("/readyz", http.StatusServiceUnavailable, "the disk hangs")
	s.awaitPage("/metrics", http.StatusOK, "ticketd_disk_hung 1\n")
	if err := os.Remove(trigger); err != nil {
		t.Fatal(err)
	}
	s.awaitPage("/readyz", http.StatusOK, "ready")
}

func TestAStandaloneServerWithoutItsStoreStaysUpAndGrantsNothing(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	s := serve(t, "--data-dir", dir)
	conn := s.connect()
	must(t)(conn.Ask(acquire(0, 600, 1, "before")))
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	answered := make(chan reply)
	go func() {
		got, _ := conn.Ask(acquire(0, 600, 1, "after")) // fails when the server is killed
		answered <- got
	}()
	s.awaitPage("/readyz", http.StatusServiceUnavailable, "the store is lost")
	s.awaitPage("/metrics", http.StatusOK, "ticketd_store_lost 1\n")
	s.kill()
	if got := <-answered; got.Op != 0 {
		t.Errorf("the server answered %+v", got)
	}
}

func TestASickFollowerIsNotReadyAndTheOthersKnow(t *testing.T) {
	t.Parallel()
	c, triggers := newTrio(t), t.TempDir()
	trigger := func(n int) string { return filepath.Join(triggers, fmt.Sprint(n)) }
	for n := 1; n <= 3; n++ {
		c.SetCommand(n, cluster.Command{Program: os.Args[0], Env: []string{runAsServer + "=1", stallVariable + "=" + trigger(n)}})
	}
	c.must(c.StartAll())
	c.awaitHealthy()
	sick, _ := c.followers()
	write(t, trigger(sick), "")
	c.awaitSick(sick, api.ConditionDiskHung, "the disk hangs")
	c.must(os.Remove(trigger(sick)))
	c.awaitHealthy()
	c.must(os.RemoveAll(c.Dir(sick)))
	c.awaitSick(sick, api.ConditionStoreLost, "the store is lost")
	c.grant("served")
	c.must(c.Kill(sick))
}
