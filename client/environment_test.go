package client

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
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
