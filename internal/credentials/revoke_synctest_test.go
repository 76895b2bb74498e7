package credentials

import (
	"encoding/binary"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"unicode/utf16"
)

// The poll that first sees a change comes on top of those that find the file unchanged.
const soon, late = revokePolls + 1, unfinishedPolls + 1

const (
	tableA = "[a]\nsecrets = ['alpha']\nwrite = ['a/']\n"
	tableB = "[b]\nsecrets = ['beta']\nwrite = ['a/']\n"
	tableC = "[c]\nsecrets = [\"ga\\\"m#a\"]\n"
	gamma  = `ga"m#a`
)

// edit changes the files of a running server.
type edit struct {
	text  string
	mode  os.FileMode    // unless it is 0
	also  func(f folder) // may be nil
	polls int            // after which the edit takes effect
	want  string         // the secrets that work then
}

func (e edit) apply(f folder, name string) {
	f.write(name, e.text)
	if e.mode != 0 {
		f.chmod(name, e.mode)
	}
	if e.also != nil {
		e.also(f)
	}
}

func (f folder) chmod(name string, mode os.FileMode) {
	if err := os.Chmod(f.path(name), mode); err != nil {
		f.t.Fatal(err)
	}
}

func (f folder) remove(name string) {
	if err := os.Remove(f.path(name)); err != nil {
		f.t.Fatal(err)
	}
}

func inUTF16(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(byteOrderMark + text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

// working lists the secrets that c accepts. Those of the lock protocols' handshake must be the same.
func working(t *testing.T, c *Clients) string {
	t.Helper()
	if len(c.Secrets()) == 0 {
		t.Fatal("the list of secrets is empty, which means that none is required")
	}
	return strings.Join(slices.DeleteFunc([]string{"alpha", "beta", gamma, "new", ""}, func(secret string) bool {
		_, ok := c.Authenticate([]byte(secret), "")
		if ok != IsOneOf([]byte(secret), c.Secrets()) {
			t.Errorf("the session of %q is valid: %t, but the handshake disagrees", secret, ok)
		}
		return !ok
	}), " ")
}

// checkEdit requires that a rejected edit takes effect when it should and no sooner, and that it can be undone.
func checkEdit(w *watching, f folder, c *Clients, name, original string, e edit) {
	t := w.t
	before := working(t, c)
	e.apply(f, name)
	w.forced() // as for another file, while this one is being written
	w.polls(e.polls - 2)
	if got := working(t, c); got != before {
		t.Fatalf("too early, these work: %q", got)
	}
	w.polls(1)
	if got := working(t, c); got != e.want {
		t.Fatalf("these work: %q, want %q", got, e.want)
	}
	if signalled := len(w.w.Reloaded()) > 0; signalled != (e.want != before) {
		t.Errorf("connections are told to check their secrets: %t", signalled)
	}
	w.polls(2 * late)
	if got := working(t, c); got != e.want {
		t.Fatalf("later, these work: %q, want %q", got, e.want)
	}
	w.want(1, "reload failed")
	w.want(0, "alpha")

	edit{text: "alpha\n", mode: 0o600}.apply(f, "secrets")
	edit{text: original, mode: 0o600}.apply(f, name)
	w.polls(2)
	if got := working(t, c); got != before {
		t.Errorf("with the original file, these work: %q", got)
	}
}

func TestARejectedSecretFileRevokesWhatItLacks(t *testing.T) {
	const original = "alpha\n'beta'\n"
	for name, e := range map[string]edit{
		"all commented out":      {text: "#\talpha\n#beta\n", polls: soon},
		"readable for all":       {text: "new\nbeta\n", mode: 0o644, polls: soon, want: "beta"},
		"only a new secret":      {text: "new", mode: 0o644, polls: soon},
		"only the mode is wrong": {text: original, mode: 0o644, polls: soon, want: "alpha beta"},
		"too many secrets":       {text: "beta\n" + strings.Repeat("new\n", secretsMax), polls: soon, want: "beta"},
		"a longer secret":        {text: "alpha 2\nbeta\n", mode: 0o644, polls: soon, want: "beta"},
		"a control character":    {text: "#alpha\nbeta\x1b\n", polls: soon, want: "beta"},
		"other line ends":        {text: "#alpha\rbeta\rnew\r\n", polls: soon, want: "beta"},
		"UTF-16":                 {text: inUTF16(binary.LittleEndian, "beta\r\n#alpha\r\n"), polls: soon, want: "beta"},
		"UTF-16, big-endian":     {text: inUTF16(binary.BigEndian, "alpha\r\n"), polls: soon, want: "alpha"},
		"empty":                  {polls: late},
		"only a heading":         {text: "# generated\n", polls: late},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFolder(t)
				w, secrets := watchSecret(t, f, original)
				checkEdit(w, f, &Clients{Unnamed: secrets}, "s", original, e)
			})
		})
	}
}

func TestARejectedRightsFileRevokesWhatItLacks(t *testing.T) {
	const original, all = tableA + tableB + tableC, "alpha beta " + gamma
	for name, e := range map[string]edit{
		"the table of the client secret":  {text: tableB + tableC, polls: soon, want: "beta " + gamma},
		"a secret that is also a name":    {text: strings.Replace(tableB, "[b]", "[alpha]", 1), polls: soon, want: "beta"},
		"two tables, and no last newline": {text: strings.TrimSpace(tableC), polls: soon, want: gamma},
		"all commented out":               {text: "#" + strings.ReplaceAll(original, "\n", "\n#") + "\n", polls: soon},
		"readable for all":                {text: tableA + "[n]\nsecrets = ['new']\n", mode: 0o644, polls: soon, want: "alpha"},
		"a syntax error":                  {text: tableA + "[broken\n" + tableC, polls: soon, want: "alpha " + gamma},
		"a comment behind a value":        {text: "[a]\nsecrets = ['alpha'] # 'beta'\n[c]\nsecrets = []\n", polls: soon, want: "alpha"},
		"a longer secret":                 {text: tableA + "[b\nsecrets = ['beta-2', '2beta']\n", polls: soon, want: "alpha"},
		"a misspelt field":                {text: strings.ReplaceAll(original, "secrets", "secret"), polls: soon, want: all},
		"a missing quote":                 {text: strings.Replace(original, "'beta'", "'beta, 'new'", 1), polls: soon, want: all},
		"typographic quotes":              {text: strings.Replace(original, "'beta'", "“beta”", 1), polls: soon, want: all},
		"UTF-16":                          {text: inUTF16(binary.LittleEndian, tableA+tableB), polls: soon, want: "alpha beta"},
		"no file of the client secret":    {text: tableA, also: func(f folder) { f.remove("secrets") }, polls: soon, want: "alpha"},
		"an unlisted client secret":       {text: tableA, also: func(f folder) { f.write("secrets", "new\n") }, polls: soon, want: "alpha"},
		"cut off":                         {text: tableA + "[b]\nsecrets = ['be", polls: late, want: "alpha"},
		"empty":                           {polls: late},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, w := newFolder(t), newWatching(t)
				c := f.clients(original, "alpha\n")
				w.w.Clients(c)
				w.run()
				checkEdit(w, f, c, "rights", original, e)
			})
		})
	}
}

// A writer that makes progress may take any time, and so may one that has removed the file.
func TestAFileThatIsBeingWrittenRevokesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, w := newFolder(t), newWatching(t)
		const whole = tableB + tableA
		c := f.clients(whole, "alpha\n")
		w.w.Clients(c)
		w.run()
		loads := c.Loads()
		f.remove("rights")
		w.polls(2 * late)
		for size := range strings.Index(whole, "alpha") {
			f.write("rights", whole[:size])
			w.polls(soon - 1)
		}
		f.write("rights", whole)
		w.polls(2 * late)
		if c.Loads() != loads || c.Rights.Stale() {
			t.Errorf("the secrets have changed %d times, and are outdated: %t", c.Loads()-loads, c.Rights.Stale())
		}
	})
}

func TestEachEditOfARejectedFileCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		w, secrets := watchSecret(t, f, "alpha\nbeta\n")
		for _, e := range []edit{
			{text: "alpha\nbeta\nnew\n", mode: 0o644, want: "alpha beta"},
			{text: "beta\nnew\n", want: "beta"},
			{text: "new\n"},
			{text: "alpha\nbeta\n", want: "alpha beta"},
			{text: "new\n"},
			{text: "new\n", mode: 0o600, want: "new"},
		} {
			e.apply(f, "s")
			w.polls(soon)
			if got := working(t, &Clients{Unnamed: secrets}); got != e.want || secrets.Stale() != (e.want != "new") {
				t.Fatalf("with %q, these work: %q, want %q; outdated: %t", e.text, got, e.want, secrets.Stale())
			}
		}
		w.want(2, "refusing everybody")
	})
}

func TestARejectedRightsFileChangesNoRightsOfTheSecretsThatStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, w := newFolder(t), newWatching(t)
		c := f.clients(tableA+tableB+"max_keys = 5\n", "alpha\n")
		w.w.Clients(c)
		w.run()
		alpha, _ := c.Authenticate([]byte("alpha"), "")
		beta, _ := c.Authenticate([]byte("beta"), "")
		f.write("rights", "[everything]\nsecrets = ['beta']\nwrite = ['']\n")
		w.polls(soon)
		quotas := c.Rights.Get().Quotas()
		if got := access(alpha) + " " + access(beta); got != ":---- b:w---" || len(quotas) != 1 || quotas["b"].Keys != 5 {
			t.Errorf("the open sessions have %s, and the quotas are %v", got, quotas)
		}
	})
}
