package main

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"ticketing/internal/credentials"
	"ticketing/test/need"
	"ticketing/test/rawclient"
)

// The commands in docs/SECURITY.md create files that work for clients and members.
func TestTheRecipesForSecretsAndCertificates(t *testing.T) {
	page, err := os.ReadFile("../../docs/SECURITY.md")
	if err != nil {
		t.Fatal(err)
	}
	var script strings.Builder
	for _, part := range strings.Split(string(page), "```sh theirs\n")[1:] {
		recipe, _, _ := strings.Cut(part, "```")
		script.WriteString(recipe)
	}
	if strings.Count(script.String(), "openssl") < 4 {
		t.Fatalf("no recipe: %s", script.String())
	}
	need.Program(t, "openssl")
	// Python verifies with this flag since 3.13.
	script.WriteString("openssl verify -x509_strict -purpose sslserver -CAfile ca.pem cert.pem\n")
	dir := t.TempDir()
	cmd := exec.Command("sh", "-ec", script.String())
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	at := func(name string) string { return filepath.Join(dir, name) }
	pair := credentials.Pair{CertFlag: "--peer-tls-cert", Cert: at("cert.pem"), KeyFlag: "--peer-tls-key", Key: at("key.pem")}
	if _, err := credentials.ForMembers(pair, "--peer-tls-ca", at("ca.pem"), "127.0.0.1:1"); err != nil {
		t.Error(err)
	}
	s := serve(t, "--memory", "--auth-token-file", at("token"),
		"--listen-tls", "127.0.0.1:0", "--tls-cert", at("cert.pem"), "--tls-key", at("key.pem"))
	ca, err := os.ReadFile(at("ca.pem"))
	if err != nil {
		t.Fatal(err)
	}
	trust := x509.NewCertPool()
	trust.AppendCertsFromPEM(ca)
	secret, err := os.ReadFile(at("token"))
	if err != nil {
		t.Fatal(err)
	}
	nc, err := tls.Dial("tcp", s.TLS, &tls.Config{RootCAs: trust})
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	c, err := rawclient.Open(nc, strings.TrimSpace(string(secret)))
	if err != nil {
		t.Fatal(err)
	}
	if got := must(t)(c.Ask(acquire(0, 60, 1, "k"))); got.Op != 'A' {
		t.Errorf("got %+v", got)
	}
}
