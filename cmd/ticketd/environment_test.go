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

func TestOnlyANewStoreIsAnnounced(t *testing.T) {
	dir := t.TempDir()
	for _, isNew := range []bool{true, false} {
		cmd := command(serveArgs()...)
		cmd.Dir = dir
		s := serveCommand(t, cmd)
		s.stop()
		log := s.Log.String()
		if strings.Contains(log, `INFO msg="creating a new store"`) != isNew || !strings.Contains(log, dir+"/data") {
			t.Errorf("new store: %t, log:\n%s", isNew, log)
		}
	}
}
