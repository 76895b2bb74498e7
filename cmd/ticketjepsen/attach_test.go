package main

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"ticketing/test/kit/cluster"
	"ticketing/test/kit/require"
)

// attachTo gets as far as a run does before its first request. It also returns what was printed.
func attachTo(t *testing.T, args ...string) (*target, string, error) {
	t.Helper()
	var attached target
	var log strings.Builder
	_, err := attached.open(t.Context(), settingsOf(t, args), &log)
	return &attached, log.String(), err
}

func startCluster(t *testing.T, o cluster.Options) *cluster.Cluster {
	o.Nodes = 3
	c := cluster.ForTest(t, o)
	require.NoError(t, c.StartAll())
	return c
}

// makeSecrets returns the directories of "ticketd certs" for the host 127.0.0.1, and for clients.
func makeSecrets(t *testing.T) (host, clients string) {
	dir := t.TempDir()
	_, err := cluster.Run(cluster.Build(t, "ticketing/cmd/ticketd"), "certs", "--dir", dir, "127.0.0.1")
	require.NoError(t, err)
	return filepath.Join(dir, "127.0.0.1"), filepath.Join(dir, "clients")
}

func numbered(c *cluster.Cluster, scheme string) string {
	return fmt.Sprintf("--attach=1=%s,2=%s,3=%s", scheme+c.HTTP(1), scheme+c.HTTP(2), scheme+c.HTTP(3))
}

// attachCase is a command line, whose leading words NAME=VALUE are variables.
type attachCase struct {
	command string
	wantErr string // a part of it; empty: it attaches
}

func checkAttach(t *testing.T, wantTLS bool, cases map[string]attachCase) {
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			words := strings.Fields(c.command)
			for ; !strings.HasPrefix(words[0], "-"); words = words[1:] {
				variable, value, _ := strings.Cut(words[0], "=")
				t.Setenv(variable, value)
			}
			attached, _, err := attachTo(t, words...)
			switch {
			case c.wantErr != "" && (err == nil || !strings.Contains(err.Error(), c.wantErr)):
				t.Errorf("got %v, want %q", err, c.wantErr)
			case c.wantErr == "" && err != nil:
				t.Error(err)
			case c.wantErr == "" && !slices.Contains(attached.environment(), fmt.Sprint("JEPSEN_TLS=", wantTLS)):
				t.Errorf("a workload gets %q", attached.environment())
			}
		})
	}
}

func TestAttachToTheRecommendedSetup(t *testing.T) {
	host, clients := makeSecrets(t)
	stranger, _ := makeSecrets(t)
	c := startCluster(t, cluster.Options{Wire3: true, Args: []string{"--secrets-dir", host}})
	one := "--attach=" + c.HTTP(2)
	wire3 := c.AddrsWire3()
	withWire3 := fmt.Sprintf("--attach=1=%s/%s,2=https://%s/%s,3=%s/%s", c.HTTP(1), wire3[0], c.HTTP(2), wire3[1], c.HTTP(3), wire3[2])
	folder := " --secrets-dir=" + host
	secrets := fmt.Sprintf(" --auth-token-file=%s/client-secret --admin-token-file=%[1]s/admin-secret", host)
	variables := fmt.Sprintf("TICKET_AUTH_TOKEN_FILE=%s/client-secret TICKET_ADMIN_TOKEN_FILE=%[1]s/admin-secret TICKET_TLS_CA=%[1]s/ca.crt ", host)
	checkAttach(t, true, map[string]attachCase{
		"one member":                    {command: one + folder},
		"several members":               {command: one + "," + c.HTTP(1) + folder},
		"numbered members":              {command: numbered(c, "") + folder},
		"wire 3":                        {command: withWire3 + folder},
		"files":                         {command: numbered(c, "https://") + secrets + " --tls-ca=" + host + "/ca.crt"},
		"the folder's variable":         {command: "TICKET_SECRETS_DIR=" + host + " " + one},
		"that variable and numbers":     {command: "TICKET_SECRETS_DIR=" + host + " " + numbered(c, "")},
		"the files' variables":          {command: variables + numbered(c, "https://")},
		"a flag wins":                   {command: "TICKET_SECRETS_DIR=" + stranger + " " + one + folder},
		"our own variable wins":         {command: "TICKET_SECRETS_DIR=" + stranger + " TICKETJEPSEN_SECRETS_DIR=" + host + " " + one},
		"no folder":                     {one, "pass --secrets-dir, or https://"},
		"a missing folder":              {one + " --secrets-dir=/none", "does not exist"},
		"the clients' folder":           {one + " --secrets-dir=" + clients, "@operators"},
		"another cluster's folder":      {one + " --secrets-dir=" + stranger, "ca.crt does not have the CA"},
		"no CA":                         {numbered(c, "https://") + secrets, "with --tls-ca"},
		"a wrong client secret":         {one + folder + " --auth-token-file=" + stranger + "/client-secret", "secret was rejected"},
		"a wrong admin secret":          {one + folder + " --admin-token-file=" + stranger + "/admin-secret", "check that --admin-token-file"},
		"a variable with a wrong value": {"TICKET_TLS=perhaps " + one + folder, "TICKET_TLS"},
		"a missing file":                {one + folder + " --auth-token-file=/none", "--auth-token-file"},
	})
}

func TestAttachWithARightsFile(t *testing.T) {
	host, clients := makeSecrets(t)
	secretFile := func(name string) string {
		return "--auth-token-file=" + write(t, filepath.Join(t.TempDir(), name), "the-secret-of-"+name)
	}
	var rights strings.Builder
	fmt.Fprintf(&rights, "[everybody]\nsecrets = [%q]\nwrite = ['']\n", bytes.TrimSpace(require.Value(os.ReadFile(clients+"/client-secret"))))
	for name, fields := range map[string]string{
		"tests":   `write = ["jepsen-"]`,
		"billing": `write = ["billing/reports/", "billing/"]` + "\nmax_connections = 30",
		"on-call": `read = [""]`,
		"wordy":   `write = ["` + strings.Repeat("x", 100) + `"]`,
	} {
		fmt.Fprintf(&rights, "[%s]\nsecrets = [\"the-secret-of-%[1]s\"]\n%s\n", name, fields)
	}
	rightsFile := filepath.Join(t.TempDir(), "rights.toml")
	require.NoError(t, os.WriteFile(rightsFile, []byte(rights.String()), 0o600))
	c := startCluster(t, cluster.Options{Args: []string{"--secrets-dir", host, "--rights-file", rightsFile, "--max-lease=2s"}})

	for _, dir := range []string{host, clients} {
		common := []string{"--attach", c.HTTP(1), "--secrets-dir", dir}
		got, log, err := attachTo(t, append(common, secretFile("tests"))...)
		if err != nil || !strings.HasPrefix(got.keyPrefix, "jepsen-") || got.attached.HasQuota || got.maxLease != 2*time.Second || got.inMemory {
			t.Errorf("%+v, %v\n%s", got, err, log)
		}
		got, log, err = attachTo(t, append(common, secretFile("billing"))...)
		if err != nil || !strings.HasPrefix(got.keyPrefix, "billing/jepsen-") || !got.attached.HasQuota || !strings.Contains(log, "lower --clients") {
			t.Errorf("%+v, %v\n%s", got, err, log)
		}
	}
	common := "--attach=" + c.HTTP(1) + " --secrets-dir=" + clients + " "
	checkAttach(t, true, map[string]attachCase{
		"no right to write": {common + secretFile("on-call"), "on-call may lock no key"},
		"a long prefix":     {common + secretFile("wordy"), "leave no room"},
		"an unknown secret": {common + secretFile("nobody"), "a secret of the rights file"},
	})
}

func TestAttachToAClusterWithoutTLS(t *testing.T) {
	other, _ := makeSecrets(t)
	c := startCluster(t, cluster.Options{})
	another := startCluster(t, cluster.Options{Args: []string{"--max-lease=1s"}})
	checkAttach(t, false, map[string]attachCase{
		"one member":               {command: "--attach=" + c.HTTP(3)},
		"another cluster's folder": {"TICKET_SECRETS_DIR=" + other + " " + numbered(c, ""), "this port has no TLS"},
		"a variable with nonsense": {"TICKET_TLS=perhaps " + numbered(c, ""), "TICKET_TLS"},
		"that folder as a flag":    {numbered(c, "") + " --secrets-dir=" + other, "this port has no TLS"},
		"--tls":                    {numbered(c, "") + " --tls", "this port has no TLS"},
		"two clusters":             {"--attach=" + c.HTTP(1) + "," + another.HTTP(1), "not in the same cluster"},
		"too short a lease":        {"--attach=" + another.HTTP(1), "--max-lease is 1s"},
		"a standalone server":      {"--attach=" + cluster.Serve(t, "--memory").HTTP, "three or five members"},
	})
}

func TestAttachToAPortOfItsOwnForTLS(t *testing.T) {
	host, _ := makeSecrets(t)
	c := startCluster(t, cluster.Options{TLS: true, Args: []string{"--tls-cert", host + "/tls.crt", "--tls-key", host + "/tls.key"}})
	got, _, err := attachTo(t, "--attach", "http://"+c.HTTP(1), "--tls", "--tls-ca", host+"/ca.crt")
	if err != nil || got.cluster.Addr(2) != c.AddrsTLS()[1] {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestAttachWaitsUntilANewClusterInMemoryGrants(t *testing.T) {
	c := startCluster(t, cluster.Options{MaxLeaseInMemory: 2 * time.Second, Args: []string{"--release-on-disconnect", "--wait-zero=block"}})
	for n := 1; n <= c.Size(); n++ { // until then, /status has no answer
		require.NoError(t, cluster.Poll(t.Context(), func() bool {
			code, _, _ := c.AdminGet(t.Context(), n, "/status")
			return code == http.StatusOK
		}))
	}
	got, log, err := attachTo(t, numbered(c, ""))
	require.NoError(t, err)
	leader, err := got.cluster.Leader(t.Context())
	require.NoError(t, err)
	status, err := got.cluster.Status(t.Context(), leader)
	if err != nil || status.GrantsInS != 0 || !got.inMemory || got.maxLease != 2*time.Second {
		t.Errorf("%+v with grants in %v s, %v", got, status.GrantsInS, err)
	}
	if !strings.Contains(log, "--release-on-disconnect") || !strings.Contains(log, "--wait-zero=block") {
		t.Errorf("no warning of the settings:\n%s", log)
	}
}
