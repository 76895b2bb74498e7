package main

import (
	"strings"
	"testing"
)

func TestUnknownVariablesAreNamed(t *testing.T) {
	env := strings.Fields(`TICKETD_DATADIR=/x TICKETD_AUTH_TOKEN=hunter2 TICKETD_PORT=5225 TICKETD_CLUSTER_NAME=prod
		TICKETD_MAX_KEYS=5 TICKETD_LISTEN3=127.0.0.1:0 TICKETD_NODE=1 TICKET_ADDR=x
		TICKETD_SERVICE_HOST=192.0.2.1 TICKETD_SERVICE_PORT=5225 TICKETD_SERVICE_PORT_HTTP=5280
		TICKETD_PORT_5225_TCP=tcp://192.0.2.1:5225 TICKETD_PORT_5225_TCP_ADDR=192.0.2.1
		TICKETD_0_PORT=tcp://192.0.2.1:5225 TICKETD_NAME=/web/ticketd TICKETD_ENV_TZ=UTC
		ticketd_max_keys=hunter2 Ticketd_Listen=x TICKETD-MEMORY=1`)
	const want = "TICKETD-MEMORY,TICKETD_AUTH_TOKEN,TICKETD_CLUSTER_NAME,TICKETD_DATADIR,TICKETD_PORT,Ticketd_Listen,ticketd_max_keys\n"
	_, _, initLog := outcome(t, withEnv(command("init", "--data-dir", t.TempDir(), "--cluster", "c", "--member", "x"), env...))
	for _, log := range []string{serveEnv(t, env, "--memory").Log.String(), initLog} {
		if !strings.Contains(log, "="+want) && !strings.Contains(log, ": "+want) || strings.Contains(log, "hunter2") {
			t.Errorf("want a warning about %s in:\n%s", want, log)
		}
	}
}

func TestAnOctalNumberKeepsItsValueAndIsWarnedAbout(t *testing.T) {
	env := []string{"TICKETD_MAX_KEYS=01234", "TICKETD_MAX_CONNS=0100", "TICKETD_MAX_HTTP_WAITERS=07", "TICKETD_HEARTBEAT=0100ms"}
	log := serveEnv(t, env, "--memory", "--max-conns=64", "--max-waiters", "010", "--max-inflight=020", "--max-waiters-per-key=0x10").Log.String()
	want := []string{"setting=TICKETD_MAX_KEYS written=01234 value=668", "setting=--max-waiters written=010 value=8", "setting=--max-inflight written=020 value=16"}
	for _, warning := range want {
		if !strings.Contains(log, warning) || strings.Count(log, "octal") != len(want) {
			t.Errorf("want %q among %d warnings in:\n%s", warning, len(want), log)
		}
	}
}

func TestOnlyANewStoreIsWarnedAbout(t *testing.T) {
	dir := t.TempDir()
	for _, isNew := range []bool{true, false} {
		cmd := command(serveArgs()...)
		cmd.Dir = dir
		s := serveCommand(t, cmd)
		s.stop()
		log := s.Log.String()
		if strings.Contains(log, `WARN msg="creating a NEW, EMPTY store`) != isNew || !strings.Contains(log, dir+"/data") {
			t.Errorf("new store: %t, log:\n%s", isNew, log)
		}
	}
}
