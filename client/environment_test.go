package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"ticketing/internal/credentials/certtest"
)

func TestASecretsFolderSuppliesWhatNothingElseSets(t *testing.T) {
	dir, bare := t.TempDir(), t.TempDir()
	for name, text := range map[string]string{
		"ca.crt": string(certtest.NewAuthority().PEM), "other.crt": string(certtest.NewAuthority().PEM),
		"client-secret": "folder", "other-secret": "other", "addresses": "a:1\nb:2\n",
	} {
		writeFile(t, filepath.Join(dir, name), text)
	}
	writeFile(t, filepath.Join(bare, "client-secret"), "bare")
	for _, tc := range []struct {
		variables string
		option    Option
		want      string
	}{
		{"", WithLogger(nil), "[a:1 b:2] folder true ca.crt"},
		{"TLS=1", WithLogger(nil), "[a:1 b:2] folder true ca.crt"},
		{"TLS=0", WithLogger(nil), "[a:1 b:2] folder false ."},
		{"ADDR=c:3 AUTH_TOKEN_FILE=DIR/other-secret TLS_CA=DIR/other.crt", WithLogger(nil), "[c:3] other true other.crt"},
		{"", WithSecret([]byte("code")), "[a:1 b:2] code true ca.crt"},
		{"TLS=0", WithTLS(nil), "[a:1 b:2] folder true ca.crt"},
		{"", WithTLS(&tls.Config{RootCAs: x509.NewCertPool()}), "[a:1 b:2] folder true ."},
		{"SECRETS_DIR=/missing", WithSecretsDir(bare), "[127.0.0.1:5225] bare false ."},
		{"SECRETS_DIR=/missing", WithLogger(nil), "TICKET_SECRETS_DIR: the secrets folder /missing does not exist"},
		{"", WithSecretsDir(t.TempDir()), "WithSecretsDir: the secrets folder"},
	} {
		for variable := range strings.FieldsSeq("ADDR= TLS= TLS_CA= AUTH_TOKEN_FILE= SECRETS_DIR=DIR " + tc.variables) {
			name, value, _ := strings.Cut(variable, "=")
			t.Setenv("TICKET_"+name, strings.Replace(value, "DIR", dir, 1))
		}
		c, err := FromEnvironment(tc.option)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%v %s %v %s", c.pool.addresses(), c.keyring.secret(), c.keyring.tlsConfig() != nil, filepath.Base(c.keyring.caFile))
		}
		if !strings.Contains(got, tc.want) || err != nil && !errors.Is(err, ErrArgument) {
			t.Errorf("%q: got %s, want %s", tc.variables, got, tc.want)
		}
	}
	if c, err := New(nil, WithSecretsDir(dir)); err != nil || len(c.pool.addresses()) != 2 {
		t.Errorf("New does not take the folder's addresses: %v", err)
	}
}

func TestWithASecretsFolderLeaderAsksOverHTTPS(t *testing.T) {
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "[]") }))
	defer s.Close()
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "ca.crt"), string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})))
	c, err := New([]string{"a:1"}, WithSecretsDir(dir), WithHTTP([]string{s.Listener.Addr().String()}, nil))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Leader(t.Context(), "role"); err != nil {
		t.Error(err)
	}
}

func TestASecretGoesToAnotherMachineInClearOnlyWithHTTPWritten(t *testing.T) {
	for _, tc := range []struct {
		addr, want     string
		tls, hasSecret bool
	}{
		{"a:1", "only if you write http://", false, true},
		{"a:1", "http://a:1", false, false},
		{"a:1", "https://a:1", true, true},
		{"http://a:1", "http://a:1", true, true},
		{"[::1]:1/prefix", "http://[::1]:1/prefix", false, true},
	} {
		var options []Option
		if tc.tls {
			options = append(options, WithTLS(nil))
		}
		c, err := New([]string{"a:2"}, options...)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(c.fallback.httpURL(tc.addr, tc.hasSecret)); !strings.Contains(got, tc.want) {
			t.Errorf("%+v: %s", tc, got)
		}
		c.Close()
	}
}

func TestLeaderSendsNoSecretInClearToAnotherMachine(t *testing.T) {
	c, err := New([]string{"a:1"}, WithHTTP([]string{"locks.test:5280"}, []byte("secret")))
	wantErrors(t, err)
	defer c.Close()
	c.lookup = func(context.Context, string) ([]string, error) { return nil, errRefused } // so no failure reaches a network
	_, err = c.Leader(t.Context(), "role")
	wantErrors(t, err, ErrArgument)
}
