package bank

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"ticketing/jepsen/record"
	"ticketing/test/kit/need"
	"ticketing/test/kit/require"
)

// deskOf has a teller that runs script once it has read its first order. It needs no database.
func deskOf(t *testing.T, script string) *desk {
	t.Helper()
	program := filepath.Join(t.TempDir(), "fake")
	if err := os.WriteFile(program, []byte("#!/bin/sh\necho ready; read order\n"+script), 0o700); err != nil {
		t.Fatal(err)
	}
	b := &Bank{ledger: &ledger{}, start: time.Now(), stopping: t.Context(), stalls: make(chan struct{}, 1)}
	d := &desk{bank: b, program: program, rand: rand.New(rand.NewPCG(need.Seed(t), 0))}
	t.Cleanup(d.dismiss)
	return d
}

func TestWhatATellerMayAnswer(t *testing.T) {
	for script, want := range map[string]string{
		"echo read 7; read write; echo done":    "done ",
		"echo read 7; read write; echo refused": "refused ",
		"echo failed no leader":                 "failed no leader",
		"echo done":                             `error: it printed "done" without "read"`,
		"echo read seven":                       `error: it reported the token "seven"`,
		"echo read 7; read write; echo read 8":  `error: it printed the unexpected line "read 8"`,
		"echo read 7; exit 3":                   "error: it exited, or closed its output",
	} {
		d := deskOf(t, script)
		transfer := d.order()
		_, err := d.transfer(&transfer, none)
		got := transfer.Outcome + " " + transfer.Error
		if err != nil {
			got = fmt.Sprint("error: ", err)
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", script, got, want)
		}
	}
}

// The teller's child is in a session of its own, where a signal to the group would miss it.
func TestAStalledTellerWritesOnlyAfterItsSuccessor(t *testing.T) {
	need.Program(t, "setsid")
	d := deskOf(t, `setsid sh -c 'echo $$ >&2; echo read 7; read write; echo refused; read never'; exit`)
	transfer := d.order()
	successor := record.Transfer{From: transfer.From, Token: 8, Outcome: record.TransferDone}
	ended := make(chan error)
	go func() {
		_, err := d.transfer(&transfer, stall)
		ended <- err
	}()
	var child int
	state := func() string {
		state, _, _ := readStat(fmt.Sprintf("/proc/%d/stat", child))
		return state
	}
	require.Eventually(t, "the child is stopped", func() bool {
		child, _ = strconv.Atoi(strings.TrimSpace(d.log.String()))
		return state() == "T"
	})
	d.bank.note(successor)
	if err := <-ended; err != nil || !transfer.Stale || transfer.Outcome != record.TransferRefused {
		t.Errorf("%v: %+v", err, transfer)
	}
	d.dismiss()
	require.Eventually(t, "the child has ended", func() bool { return state() == "" || state() == "Z" })
}
