package credentials

import (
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
	}
}

var manyComments = strings.Repeat("\n# comments do not count as secrets", secretsMax)

func TestAFileWithOnlyCommentsIsRefused(t *testing.T) {
	path := newFolder(t).write("s", "#hunter2\n")
	_, server := Secrets("--secrets", path)
	_, client := ClientSecret(path)
	if got := fmt.Sprint(server, client); strings.Count(got, path+" contains no secret") != 2 || strings.Contains(got, "hunter2") {
		t.Error(got)
	}
}

func TestCommentingOutASecretRevokesIt(t *testing.T) {
	f := newFolder(t)
	for _, text := range []string{"#leaked\nnew\n", "new\n#leaked\n", "\ufeff # leaked\r\nnew"} {
		secrets, err := Secrets("--secrets", f.write("s", "leaked\nnew\n"))
		if err != nil {
			t.Fatal(err)
		}
		f.write("s", text)
		secrets.reload(true, new(logged).logger())
		if got := admitted(secrets, "new", "leaked", "#leaked"); got != "new" || secrets.Stale() {
			t.Errorf("%q admits %q", text, got)
		}
	}
}

// Some clients send only the line as written, and their file needs the quotes.
func TestANamedSecretThatStartsLikeACommentIsAcceptedInQuotes(t *testing.T) {
	c := newFolder(t).clients("[a]\nsecrets = ['#word']", "'#word'")
	for _, sent := range []string{`#word`, `"#word"`, `'#word'`} {
		if s, _ := c.Authenticate([]byte(sent), ""); !IsOneOf([]byte(sent), c.Secrets()) || s.Name() != "a" {
			t.Errorf("%s is not accepted as a", sent)
		}
	}
}
