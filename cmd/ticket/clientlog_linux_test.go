package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/internal/caller"
	"ticketing/server/servertest"
	"ticketing/test/kit/cluster"
	"ticketing/test/kit/rawclient"
	"ticketing/test/kit/require"
)

func TestAWaitWithOnlyAFollowersAddressSaysWhereTheLeaderIs(t *testing.T) {
	t.Parallel()
	members := servertest.Cluster(t, 3)
	leader := slices.IndexFunc(members.HTTPAddrs(), func(addr string) bool {
		status, _ := wantCode(t, ticket(t, nil, "status", "--json", "--http", addr), 0)
		var s serverStatus
		return json.Unmarshal([]byte(status), &s) == nil && s.Role == "leader"
	})
	other, err := rawclient.Dial(members.Addrs()[leader], "") // a leader without clients would make way
	require.NoError(t, err)
	defer other.Close()
	cmd := ticket(t, &cluster.Server{Addr: members.Addrs()[(leader+1)%3]}, "run", "k", "--wait=forever", "--", "true")
	stderr, err := cmd.StderrPipe()
	if err != nil || cmd.Start() != nil {
		t.Fatal("cannot start ticket: ", err)
	}
	defer cmd.Wait()
	defer cmd.Process.Kill()
	for lines := bufio.NewScanner(stderr); !strings.Contains(lines.Text(), "not among this client's addresses"); {
		if !lines.Scan() {
			t.Fatal("ticket has waited in silence")
		}
	}
}

func TestRetriedErrorsArePrintedOnlyDuringALongWait(t *testing.T) {
	for wait, want := range map[time.Duration]string{
		troubleDelay - 1: "",
		troubleDelay + 1: "ticket: still waiting: cannot connect: a:1: refused\n",
	} {
		synctest.Test(t, func(t *testing.T) {
			var printed strings.Builder
			waiting, cancel := context.WithTimeout(t.Context(), wait)
			defer cancel()
			log := slog.New(clientLog{out: &output{stderr: &printed}, waiting: waiting, began: time.Now()})
			log.Warn("cannot connect", "at", "a:1", "error", errors.New("refused"))
			<-waiting.Done()
			<-time.After(time.Minute)
			log.Warn("the command is running by now")
			if printed.String() != want {
				t.Errorf("a wait of %v: printed %q, want %q", wait, &printed, want)
			}
		})
	}
}

func TestWhatCronWouldMailIsNeverPrinted(t *testing.T) {
	var printed strings.Builder
	log := slog.New(clientLog{out: &output{stderr: &printed}, waiting: t.Context(), began: time.Now().Add(-troubleDelay)})
	log.Warn(caller.ShortenedLeaseWarning)
	log.Warn(caller.WaitingPeriodWarning)
	log.Warn("another warning")
	if want := "ticket: still waiting: another warning\n"; printed.String() != want {
		t.Errorf("printed %q, want %q", &printed, want)
	}
}
