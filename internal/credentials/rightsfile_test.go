package credentials

import (
	"fmt"
	"strings"
	"testing"

	"ticketing/internal/tomltext"
)

func TestAFieldInTwoSpellingsKeepsTheLastAndIsWarnedAbout(t *testing.T) {
	for fields, want := range map[string]struct {
		access   string
		warnings int
	}{
		"write = ['a/']\nWrite = ['b/']":                         {"a:---w", 1},
		"WRITE = ['b/']\nwrite = ['a/']\nRead = []\nread = ['']": {"a:wrrr", 2},
		"Write = ['a/']": {"a:w---", 0},
	} {
		c := newFolder(t).clients(byteOrderMark+"[a]\nsecrets = ['x']\n"+fields, "other")
		var log logged
		NewWatcher(log.logger()).Rights(c.Rights)
		if s, _ := c.Authenticate([]byte("x"), ""); access(s) != want.access || log.count("only the last") != want.warnings {
			t.Errorf("%q: %s, logged %q", fields, access(s), &log.text)
		}
	}
}

func TestANameThatNeedsQuotesGetsThatAdvice(t *testing.T) {
	f := newFolder(t)
	for _, name := range []string{"billing.prod", "a.b.c", "alice@example.com", "équipe"} {
		quoted := fmt.Sprintf("[%q]", name)
		for _, before := range []string{"", byteOrderMark, "[billing]\r\nsecrets = ['y']\r\n  "} {
			_, err := LoadRights("--rights", f.write("r", before+"["+name+"] # team\r\nsecrets = ['x']\r\n"), tomltext.Decode)
			if !strings.Contains(fmt.Sprint(err), quoted) {
				t.Errorf("%s after %q: %v", name, before, err)
			}
			if _, err := LoadRights("--rights", f.write("r", before+quoted+"\nsecrets = ['x']"), tomltext.Decode); err != nil {
				t.Errorf("the advice does not work: %v", err)
			}
		}
	}
}
