package credentials

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

// admitted lists those of the candidates that secrets accepts.
func admitted(secrets *Reloadable[[][]byte], candidates ...string) string {
	var found []string
	for _, c := range candidates {
		if IsOneOf([]byte(c), secrets.Get()) {
			found = append(found, c)
		}
	}
	return strings.Join(found, "|")
}

func TestACommentIsNoSecret(t *testing.T) {
	f := newFolder(t)
	for text, want := range map[string]string{
		"a\n#b\n":            "a",
		"a\r\n \t#b \r\n":    "a",
		"a\n\ufeff#b":        "a",
		"a\n#\n# b\n":        "a",
		"a\n\"#b\"\n":        "a|#b|\ufeff#b",
		"'#b'\n#a\n":         "#b|\ufeff#b",
		"a#b\n":              "a#b",
		"a" + manyComments:   "a",
		"a\n#\"b\"\n#'#b'\n": "a",
	} {
		secrets, err := Secrets("--secrets", f.write("s", text))
		if err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		if got := admitted(secrets, "a", "b", "#b", "#a", "# b", "#", "", "a#b", " \t#b ", "\ufeff#b"); got != want {
			t.Errorf("%q admits %q, want %q", text, got, want)
		}
		if secrets.warnings != nil {
			t.Errorf("%q: %q", text, secrets.warnings)
		}
	}
}

var manyComments = strings.Repeat("\n# comments do not count as secrets", secretsMax)

func TestAServerRefusesAFileThatBeginsWithAComment(t *testing.T) {
	f := newFolder(t)
	for text, line := range map[string]int{"#hunter2\n": 1, "# hunter2\na\n": 1, "\ufeff#hunter2\r\na": 1, "\n \n  #hunter2\na": 3} {
		_, err := Secrets("--secrets", f.write("s", text))
		got := fmt.Sprint(err)
		if !strings.Contains(got, fmt.Sprint("line ", line)) || !strings.Contains(got, "move it below the secret") || strings.Contains(got, "hunter2") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestCommentingOutASecretRevokesIt(t *testing.T) {
	f := newFolder(t)
	secrets, err := Secrets("--secrets", f.write("s", "leaked\nnew\n"))
	if err != nil {
		t.Fatal(err)
	}
	var log logged
	f.write("s", "#leaked\nnew\n")
	if secrets.reload(true, log.logger()) || !secrets.Stale() || log.count("revokes nothing") != 1 {
		t.Errorf("a comment in the first line must be refused, with its consequence: %s", &log.text)
	}
	f.write("s", "new\n#leaked\n")
	secrets.reload(true, log.logger())
	if got := admitted(secrets, "new", "leaked", "#leaked"); got != "new" || secrets.Stale() {
		t.Errorf("admits %q", got)
	}
}

func TestAClientSkipsComments(t *testing.T) {
	f := newFolder(t)
	for text, want := range map[string]string{"\ufeff# production\r\n#old\na\nb": "a", "#old\n\"#a\"\n": `"#a"|#a`} {
		got, err := ClientSecret(f.write("s", text), func(warning string) { t.Errorf("%q: %s", text, warning) })
		if string(bytes.Join(got, []byte("|"))) != want || err != nil {
			t.Errorf("%q: sends %q, %v", text, got, err)
		}
	}
	if _, err := ClientSecret(f.write("s", "#hunter2\n"), nil); !strings.Contains(fmt.Sprint(err), "in quotes") {
		t.Errorf("only a comment: %v", err)
	}
}

// Some clients send only the line as written, and their file needs the quotes.
func TestANamedSecretThatStartsLikeACommentIsAcceptedInQuotes(t *testing.T) {
	c := newFolder(t).clients("[a]\nsecrets = ['#word']", "other")
	for _, sent := range []string{`#word`, `"#word"`, `'#word'`} {
		if s, _ := c.Authenticate([]byte(sent), ""); !IsOneOf([]byte(sent), c.Secrets()) || s.Name() != "a" {
			t.Errorf("%s is not accepted as a", sent)
		}
	}
}

func TestCarriageReturnsAloneEndNoLineButAreWarnedAbout(t *testing.T) {
	f := newFolder(t)
	path := f.write("s", "hunter2\rnext\r")
	secrets, err := Secrets("--secrets", path)
	if err != nil {
		t.Fatal(err)
	}
	if got := admitted(secrets, "hunter2", "next", "hunter2\rnext"); got != "hunter2\rnext" {
		t.Errorf("admits %q", got)
	}
	warnings := secrets.warnings
	_, _ = ClientSecret(path, func(w string) { warnings = append(warnings, w) })
	if got := fmt.Sprint(warnings); strings.Count(got, "carriage return") != 2 || strings.Contains(got, "hunter2") {
		t.Errorf("the server and the client warned: %s", got)
	}
}
