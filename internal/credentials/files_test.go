package credentials

import (
	"errors"
	"io/fs"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"ticketing/internal/credentials/certtest"
)

func TestNoFileMeansNoSecrets(t *testing.T) {
	var none *Reloadable[[][]byte]
	if none.Get() != nil {
		t.Error("no file has secrets")
	}
}

func TestInvalidSecretFiles(t *testing.T) {
	f := newFolder(t)
	if err := syscall.Mkfifo(f.path("pipe"), 0o600); err != nil {
		t.Fatal(err)
	}
	mode := func(name string, mode os.FileMode) string {
		path := f.write(name, "secret\n")
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
		return path
	}
	for path, want := range map[string]string{
		f.path("none"):               "no such file",
		f.dir:                        "is not a regular file",
		f.path("pipe"):               "is not a regular file",
		f.write("empty", ""):         "is empty: fill it in",
		f.write("blank", "\n"):       "contains no secret",
		f.write("mark", "\ufeff \n"): "contains no secret",
		f.write("large", strings.Repeat("x", fileMaxBytes)): "262144 bytes",
		f.write("many", strings.Repeat("x\n", 17)):          "17 secrets",
		mode("0604", 0o604):                                 "mode 0604, so others can read or change it: chmod 600",
		mode("0620", 0o620):                                 "chmod 600",
		mode("0602", 0o602):                                 "chmod 600",
	} {
		_, err := Secrets("--secrets", path)
		if err == nil || !strings.HasPrefix(err.Error(), "--secrets: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", path, err, want)
		}
	}
	for _, path := range []string{mode("0640", 0o640), mode("0400", 0o400), f.write("limit", strings.Repeat("x\n", secretsMax))} {
		if _, err := Secrets("--secrets", path); err != nil {
			t.Error(err)
		}
	}
}

// The error names the user that the server runs as.
func TestAnUnreadableFileNamesTheUser(t *testing.T) {
	f := newFolder(t)
	path := f.write("s", "secret\n")
	if err := os.Chmod(path, 0); err != nil {
		t.Fatal(err)
	}
	got := make(chan error)
	go func() {
		runtime.LockOSThread() // the thread ends with the goroutine, and its user with it
		_ = syscall.Setfsuid(65534)
		_, err := Secrets("--secrets", path)
		got <- err
	}()
	if err := <-got; !errors.Is(err, fs.ErrPermission) || !strings.Contains(err.Error(), "needs read access") {
		t.Errorf("%v", err)
	}
}

func TestInvalidCertificatesForClients(t *testing.T) {
	f, a := newFolder(t), certtest.NewAuthority()
	cert, key := a.Issue(certtest.Options{})
	otherCert, otherKey := a.Issue(certtest.Options{})
	late, lateKey := a.Issue(certtest.Options{Begins: -2 * time.Hour, Ends: -time.Hour})
	early, earlyKey := a.Issue(certtest.Options{Begins: time.Hour, Ends: 2 * time.Hour})
	for _, tc := range []struct {
		name      string
		cert, key []byte
		want      string
	}{
		{"empty", nil, key, "is empty"},
		{"garbage", []byte("x"), key, "cert contains no certificate"},
		{"swapped", key, cert, "cert contains no certificate"},
		{"two certificates", cert, cert, "found a certificate rather than a key"},
		{"half a key", cert, key[:len(key)/2], "not a matching certificate and key"},
		{"one renewed", otherCert, key, "replace both when renewing"},
		{"the other renewed", cert, otherKey, "private key does not match public key"},
		{"expired", late, lateKey, "expired on "},
		{"too early", early, earlyKey, "is not valid until "},
		{"good", cert, key, ""},
	} {
		p := Pair{"--cert", f.write("cert", string(tc.cert)), "--key", f.write("key", string(tc.key))}
		_, err := ForClients(p, "")
		if tc.want == "" && err != nil || tc.want != "" && (err == nil || !strings.Contains(err.Error(), tc.want)) {
			t.Errorf("%s: %v, want %q", tc.name, err, tc.want)
		}
	}
	if err := os.Chmod(f.path("key"), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := ForClients(Pair{"--cert", f.path("cert"), "--key", f.path("key")}, ""); err == nil {
		t.Error("a key that everybody can read")
	}
}

// A certificate that other members would reject is refused on loading.
func TestInvalidCertificatesForMembers(t *testing.T) {
	f, a, other := newFolder(t), certtest.NewAuthority(), certtest.NewAuthority()
	for _, tc := range []struct {
		name    string
		options certtest.Options
		ca      string
		address string
		want    string
	}{
		{"good", certtest.Options{}, string(a.PEM), "127.0.0.1:1", ""},
		{"good, one of two", certtest.Options{}, string(other.PEM) + string(a.PEM), "127.0.0.1:1", ""},
		{"by name", certtest.Options{Hosts: []string{"*.example.net"}}, string(a.PEM), "node-1.example.net:1", ""},
		{"another authority", certtest.Options{}, string(other.PEM), "127.0.0.1:1", "unknown authority"},
		{"another address", certtest.Options{Hosts: []string{"192.0.2.1"}}, string(a.PEM), "127.0.0.1:1", "not 127.0.0.1"},
		{"only for servers", certtest.Options{ServerOnly: true}, string(a.PEM), "127.0.0.1:1", "clientAuth"},
		{"no authority", certtest.Options{}, "x", "127.0.0.1:1", "contains no certificate"},
		{"expired", certtest.Options{Begins: -2 * time.Hour, Ends: -time.Hour}, string(a.PEM), "127.0.0.1:1", "expired"},
	} {
		_, err := ForMembers(f.pair(a, tc.options), "--ca", f.write("ca", tc.ca), tc.address)
		if tc.want == "" && err != nil || tc.want != "" && (err == nil || !strings.Contains(err.Error(), tc.want)) {
			t.Errorf("%s: %v, want %q", tc.name, err, tc.want)
		}
	}
}
