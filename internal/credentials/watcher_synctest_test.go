package credentials

import (
	"bytes"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"ticketing/internal/credentials/certtest"
	"ticketing/test/kit/need"
)

// watching is a Watcher that runs until the test ends.
type watching struct {
	t   *testing.T
	log *logged
	w   *Watcher
	ask chan os.Signal
}

func newWatching(t *testing.T) *watching {
	log := &logged{}
	return &watching{t, log, NewWatcher(log.logger()), make(chan os.Signal)}
}

func (w *watching) run() {
	stop := make(chan struct{})
	w.t.Cleanup(func() { close(stop); synctest.Wait() })
	go w.w.Run(stop, w.ask)
	synctest.Wait()
}

// polls lets n polls pass.
func (w *watching) polls(n int) {
	time.Sleep(time.Duration(n) * pollInterval)
	synctest.Wait()
}

func (w *watching) forced() {
	w.ask <- os.Interrupt
	synctest.Wait()
}

func (w *watching) want(lines int, words string) {
	w.t.Helper()
	if got := w.log.count(words); got != lines {
		w.t.Fatalf("%d lines with %q, want %d:\n%s", got, words, lines, w.log.text.String())
	}
}

func watchSecret(t *testing.T, f folder, text string) (*watching, *Reloadable[[][]byte]) {
	k, err := Secrets("--secrets", f.write("s", text))
	if err != nil {
		t.Fatal(err)
	}
	w := newWatching(t)
	w.w.Secrets(k)
	w.run()
	return w, k
}

func first(k *Reloadable[[][]byte]) string { return string(k.Get()[0]) }

// A file is loaded once two polls agree, so a partial write is not.
func TestAChangedFileIsLoadedOnceStable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		w, k := watchSecret(t, f, "one\n")
		w.polls(1)
		f.write("s", "tw")
		w.polls(1)
		f.write("s", "two\n")
		w.polls(1)
		if got := first(k); got != "one" {
			t.Fatalf("%q while the file is written", got)
		}
		w.polls(1)
		if got := first(k); got != "two" {
			t.Fatalf("%q", got)
		}
		w.polls(10)
		w.want(1, "--secrets: reloaded")
	})
}

// Some systems replace a file by changing a symbolic link.
func TestALinkThatPointsElsewhereIsAChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.write("a", "one\n")
		f.write("b", "two\n")
		link := func(to string) {
			if err := os.Symlink(f.path(to), f.path("new")); err != nil {
				t.Fatal(err)
			}
			if err := os.Rename(f.path("new"), f.path("s")); err != nil {
				t.Fatal(err)
			}
		}
		link("a")
		k, err := Secrets("--secrets", f.path("s"))
		if err != nil {
			t.Fatal(err)
		}
		w := newWatching(t)
		w.w.Secrets(k)
		w.run()
		link("b")
		w.polls(2)
		if got := first(k); got != "two" {
			t.Errorf("%q", got)
		}
	})
}

// A forced reload reads the files at once, and is always logged.
func TestAForcedReloadIsImmediate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		w, k := watchSecret(t, f, "one\n")
		w.forced()
		w.want(1, "no credentials changed")
		f.write("s", "two\n")
		w.forced()
		if got := first(k); got != "two" {
			t.Fatalf("%q", got)
		}
		for n := range 3 {
			f.write("s", "")
			w.forced()
			w.want(n+1, "is empty")
		}
		if got := first(k); got != "two" || !k.Stale() {
			t.Errorf("%q, outdated %v", got, k.Stale())
		}
	})
}

// Invalid files change nothing, and are logged once. Fixing them clears the stale state.
func TestInvalidFilesKeepThePreviousValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		w, k := watchSecret(t, f, "one\n")
		f.write("s", "")
		w.polls(10)
		w.want(1, "is empty")
		if err := os.Remove(f.path("s")); err != nil {
			t.Fatal(err)
		}
		w.polls(10)
		w.want(1, "no such file")
		if first(k) != "one" || !k.Stale() {
			t.Fatalf("%q, outdated %v", first(k), k.Stale())
		}
		f.write("s", "one\n")
		w.polls(10)
		w.want(1, "match the active credentials again")
		f.write("s", "")
		w.polls(10)
		w.want(2, "is empty")
		f.write("s", "two\n")
		w.polls(10)
		if first(k) != "two" || k.Stale() {
			t.Errorf("%q, outdated %v", first(k), k.Stale())
		}
	})
}

// A half-renewed key pair is not used.
func TestAPairIsRenewedAsAWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, a := newFolder(t), certtest.NewAuthority()
		k, err := ForClients(f.pair(a, certtest.Options{}), "")
		if err != nil {
			t.Fatal(err)
		}
		old := k.Get()
		w := newWatching(t)
		w.w.Certificate(k)
		w.run()
		cert, key := a.Issue(certtest.Options{})
		f.write("cert", string(cert))
		w.polls(5)
		w.want(1, "does not match")
		if k.Get() != old || !k.Stale() {
			t.Fatal("half a pair is used")
		}
		f.write("key", string(key))
		w.polls(2)
		w.want(1, "--cert, --key: reloaded")
		if bytes.Equal(k.Get().Leaf.Raw, old.Leaf.Raw) || k.Stale() {
			t.Error("the new pair is not used")
		}
	})
}

// A certificate that expires soon, or has expired, is logged daily until it is replaced.
func TestCertificateExpiryIsLoggedInTime(t *testing.T) {
	need.Slow(t)
	const soon, expired = "certificate expires soon", "certificate expired"
	synctest.Test(t, func(t *testing.T) {
		f, a := newFolder(t), certtest.NewAuthority()
		k, err := ForClients(f.pair(a, certtest.Options{Begins: -90 * 24 * time.Hour, Ends: expiryWarning + time.Minute}), "")
		if err != nil {
			t.Fatal(err)
		}
		w := newWatching(t)
		w.w.Certificate(k)
		w.run()
		w.polls(59)
		w.want(0, soon)
		w.polls(2)
		w.want(1, soon)
		time.Sleep(expiryWarningInterval)
		w.want(2, soon)
		f.pair(a, certtest.Options{Begins: -time.Hour, Ends: time.Minute})
		w.polls(2)
		w.want(3, soon)
		w.polls(120)
		w.want(3, soon)
		w.want(1, expired)
		f.pair(a, certtest.Options{Ends: time.Hour}) // short-lived, but new
		w.polls(120)
		w.want(3, soon)
		w.want(1, expired)
	})
}

// A server is unusable once any certificate of its chain has expired, whichever file that is in.
func TestTheExpiryOfEveryCAIsLogged(t *testing.T) {
	const soon, late = 10 * time.Minute, 90 * 24 * time.Hour
	for name, c := range map[string]struct {
		root, intermediate time.Duration
		forMembers         bool
		subject            string
	}{
		"intermediate for clients": {late, soon, false, "CN=intermediate of test authority"},
		"intermediate for members": {late, soon, true, "CN=intermediate of test authority"},
		"root in the CA file":      {soon, late, true, "CN=test authority"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, root := newFolder(t), certtest.NewAuthorityFor(c.root)
				intermediate := root.Intermediate(c.intermediate)
				cert, key := intermediate.Issue(certtest.Options{Ends: late})
				pair := Pair{"--cert", f.write("cert", string(cert)+string(intermediate.PEM)), "--key", f.write("key", string(key))}
				k, err := ForClients(pair, "")
				if c.forMembers {
					k, err = ForMembers(pair, "--ca", f.write("ca", string(root.PEM)), "127.0.0.1:1")
				}
				if err != nil {
					t.Fatal(err)
				}
				if left := time.Until(k.Get().ChainExpires()); left != soon {
					t.Errorf("the chain expires in %v", left)
				}
				w := newWatching(t)
				w.w.Certificate(k)
				w.run()
				w.polls(599)
				w.want(1, "CA certificate expires soon")
				w.want(0, "expired")
				w.polls(3)
				w.want(1, "CA certificate expired")
				w.want(2, c.subject)
			})
		})
	}
}

// Redirects send clients to a name that the certificate should have.
func TestACertificateForAnotherHostIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, a := newFolder(t), certtest.NewAuthority()
		k, err := ForClients(f.pair(a, certtest.Options{}), "node-1.example.net:5227")
		if err != nil {
			t.Fatal(err)
		}
		w := newWatching(t)
		w.w.Certificate(k)
		w.run()
		w.want(1, "the certificate does not match the address that clients are redirected to")
		f.pair(a, certtest.Options{Hosts: []string{"node-1.example.net"}})
		w.polls(2)
		w.want(1, "does not match the address")
		f.pair(a, certtest.Options{Hosts: []string{"node-2.example.net"}})
		w.polls(2)
		w.want(2, "does not match the address")
	})
}

// A machine that joins a cluster starts a new Watcher, and does not wait for the end of the old one.
func TestAWatcherMayBeginWhileAnotherReloads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		old, k := watchSecret(t, f, "one\n")
		f.write("s", "two\n")
		next := newWatching(t)
		old.ask <- os.Interrupt
		next.w.Secrets(k)
		next.run()

		f.write("s", "three\n")
		old.ask <- os.Interrupt
		next.forced()
		if loads := old.log.count("reloaded") + next.log.count("reloaded"); loads != 2 || first(k) != "three" {
			t.Errorf("the secret is %q after %d reloads, want \"three\" after 2", first(k), loads)
		}
	})
}
