package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"ticketing/cmd/ticket/internal/exit"
	"ticketing/test/kit/cluster"
)

// examples are the lines below "Examples:" in a command's help.
func examples(help string) (lines []string) {
	_, rest, _ := strings.Cut(help, "Examples:\n\n")
	for line := range strings.Lines(rest) {
		example, ok := strings.CutPrefix(line, "    ")
		if !ok {
			break
		}
		lines = append(lines, strings.TrimSpace(example))
	}
	return lines
}

// shell runs a command line with ticket in the PATH.
func shell(t *testing.T, s *cluster.Server, http, line string) *exec.Cmd {
	t.Helper()
	bin := t.TempDir()
	if err := os.Symlink(program(t), filepath.Join(bin, "ticket")); err != nil {
		t.Fatal(err)
	}
	cmd := ticket(t, s)
	cmd.Path, cmd.Args, cmd.Dir = "/bin/sh", []string{"sh", "-c", line}, bin
	cmd.Env = append(cmd.Env, "PATH="+bin+":"+os.Getenv("PATH"), "TICKET_HTTP="+http)
	return cmd
}

// changes is an HTTP proxy that fakes the changes that a standalone server does not support.
func changes(t *testing.T, s *cluster.Server, asMember bool) (addr string) {
	// Unlike a Director, Rewrite adds no X-Forwarded-For, which a server without secrets refuses.
	behind := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(&url.URL{Scheme: "http", Host: s.HTTP}) }}
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/status" && asMember:
			fmt.Fprintln(w, `{"role":"leader","ready":true}`)
		case strings.HasPrefix(r.URL.Path, "/members") && asMember:
			fmt.Fprintln(w, `{"members":[{"node":1,"voter":true,"peer":"a.example:5226"},{"node":2,"voter":true,"peer":"b.example:5226"}]}`)
		case r.Method == http.MethodGet:
			behind.ServeHTTP(w, r)
		case r.Header.Get("Ticketd-Admin") != "1":
			http.Error(w, "who is that", http.StatusForbidden)
		case r.URL.Path == "/locks/release" && r.URL.Query().Get("key") == "nobody's":
			http.Error(w, "nobody holds it", http.StatusNotFound)
		case r.URL.Path == "/locks/release", r.URL.Path == "/members/replace", r.URL.Path == "/upgrade":
			fmt.Fprintln(w, "done")
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(front.Close)
	return strings.TrimPrefix(front.URL, "http://")
}

// Every command has examples, and they run as written.
func TestTheExamplesRun(t *testing.T) {
	t.Parallel()
	s := serve(t)
	front, member := changes(t, s, false), changes(t, s, true)
	stdout, _ := wantCode(t, ticket(t, nil, "--help"), 0)
	_, list, _ := strings.Cut(stdout, "Commands:\n")
	ran := 0
	for line := range strings.Lines(list) {
		name, _, _ := strings.Cut(strings.TrimSpace(line), " ")
		if !strings.HasPrefix(line, "  ") || strings.HasPrefix(line, "   ") || name == "" {
			continue
		}
		var lines []string
		commands, http := []string{name}, front
		if name == "member" {
			commands, http = []string{"member list", "member remove", "member set", "member lead"}, member
		}
		for _, command := range commands {
			help, _ := wantCode(t, ticket(t, nil, append(strings.Fields(command), "--help")...), 0)
			lines = append(lines, examples(help)...)
		}
		if len(lines) == 0 && name != "help" && name != "version" {
			t.Errorf("%s has no examples", name)
		}
		for _, example := range lines {
			wantCode(t, shell(t, s, http, example), 0)
			ran++
		}
	}
	if ran < 15 {
		t.Errorf("only %d examples were found", ran)
	}
}

func TestAKeyIsReleasedByForce(t *testing.T) {
	t.Parallel()
	front := changes(t, serve(t), false)
	if stdout, _ := wantCode(t, ticket(t, nil, "force-release", "k", "--http", front), 0); stdout != "k is released\n" {
		t.Errorf("printed %q", stdout)
	}
	if stdout, _ := wantCode(t, ticket(t, nil, "force-release", "k", "--json", "--http", front), 0); stdout != `{"key":"k","released":true}`+"\n" {
		t.Errorf("printed %q", stdout)
	}
	if _, stderr := wantCode(t, ticket(t, nil, "force-release", "nobody's", "--http", front), exit.No); !strings.Contains(stderr, "nobody holds it") {
		t.Errorf("printed %q", stderr)
	}
}
