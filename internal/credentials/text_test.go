package credentials

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"ticketing/internal/credentials/certtest"
	"ticketing/internal/tomltext"
)

// Here ^ is a byte order mark.
func TestAProgramSendsOneSecretAndAServerAlsoAcceptsItsLine(t *testing.T) {
	f := newFolder(t)
	for text, want := range map[string]string{
		"a":                      "a|^a",
		"a\r\nb c\n":             "a|^a|b c|^b c",
		"^a\r\n^b":               "a|^a|b|^b",
		"^\r\n \t\na\n\n":        "a|^a",
		"^# old\r\n\r\n  a \r\n": "a|  a |^a",
		`^"a" `:                  `a|"a"|^"a" |^a`,
		"'#a'\n":                 "#a|'#a'|^#a",
		`"a'`:                    `"a'|^"a'`,
		`""`:                     `""|^""`,
		"\xe9\x00ran\rdom":       "\xe9\x00ran\rdom|^\xe9\x00ran\rdom",
	} {
		path := f.write("s", strings.ReplaceAll(text, "^", byteOrderMark))
		secrets, err := Secrets("--secrets", path)
		if err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		if got := strings.ReplaceAll(string(bytes.Join(secrets.Get(), []byte("|"))), byteOrderMark, "^"); got != want {
			t.Errorf("%q: accepts %q, want %q", text, got, want)
		}
		if sent, err := ClientSecret(path); !bytes.Equal(sent, secrets.Get()[0]) {
			t.Errorf("%q: a client sends %q; error: %v", text, sent, err)
		}
	}
}

func TestUTF16IsRefusedByName(t *testing.T) {
	f := newFolder(t)
	for _, text := range []string{"\xff\xfea\x00\n\x00", "\xfe\xff\x00a\x00\n"} {
		path := f.write("s", text)
		var errs [5]error
		_, errs[0] = Secrets("--secrets", path)
		_, errs[1] = ForClients(Pair{Cert: path, Key: path}, "")
		_, errs[2] = ClientSecret(path)
		_, errs[3] = Authorities(path)
		_, errs[4] = LoadRights("--rights", path, tomltext.Decode)
		if strings.Count(fmt.Sprint(errs), path+" is encoded as UTF-16") != len(errs) {
			t.Errorf("%q: %v", text, errs)
		}
	}
}

// The last line of UTF-16 without a byte order mark is a single zero byte, which anybody could send.
func TestTextWithControlCharactersIsRefused(t *testing.T) {
	f := newFolder(t)
	for _, text := range []string{"hunter2\rnext\r", "\x1b[2m# hunter2\nnext", "# old\rhunter2\nnext", "a\x00\n\x00", "\xe9\x00\n\x00", "\x00a\x00\n"} {
		path := f.write("s", text)
		_, server := Secrets("--secrets", path)
		_, client := ClientSecret(path)
		if got := fmt.Sprint(server, client); strings.Count(got, "save the file as UTF-8") != 2 || strings.Contains(got, "hunter2") {
			t.Errorf("%q: %s", text, got)
		}
	}
}

func TestNoCertificateIsSkippedInSilence(t *testing.T) {
	f, a := newFolder(t), certtest.NewAuthority()
	cert, key := a.Issue(certtest.Options{})
	whole := string(certtest.NewAuthority().PEM)
	for extra, isRefused := range map[string]bool{
		whole:                      false,
		"Bag Attributes\n" + whole: false,
		"# Z\xfcrich\n#" + strings.ReplaceAll(whole, "\n", "\n#"): false,
		whole[:200]:                           true,
		whole[:100] + "!" + whole[100:]:       true,
		whole[:28] + whole[93:]:               true,
		byteOrderMark + whole:                 true,
		"  " + whole:                          true,
		strings.TrimSpace(whole) + whole:      true,
		strings.ReplaceAll(whole, "\n", "\r"): true,
	} {
		pair := Pair{Cert: f.write("cert", string(cert)), Key: f.write("key", string(key))}
		chain, bundle := f.write("chain", string(cert)+extra), f.write("ca", string(a.PEM)+extra)
		_, asMember := ForMembers(pair, "--ca", bundle, "127.0.0.1:1")
		_, asClient := Authorities(bundle)
		_, asServer := ForClients(Pair{Cert: chain, Key: pair.Key}, "")
		for err, path := range map[*error]string{&asMember: bundle, &asClient: bundle, &asServer: chain} {
			if (*err != nil) != isRefused || isRefused && !strings.Contains((*err).Error(), path+" contains a certificate that cannot be read") {
				t.Errorf("%q in %s: %v", extra, path, *err)
			}
		}
	}
}

func TestPEMAsNotepadSavesIt(t *testing.T) {
	f, a, other := newFolder(t), certtest.NewAuthority(), certtest.NewAuthority()
	cert, key := a.Issue(certtest.Options{})
	save := func(pem ...[]byte) string {
		return byteOrderMark + strings.ReplaceAll(strings.TrimSpace(string(bytes.Join(pem, nil))), "\n", "\r\n")
	}
	bundle := f.write("ca", save(a.PEM, other.PEM))
	member, err := ForMembers(Pair{Cert: f.write("cert", save(cert)), Key: f.write("key", save(key))}, "--ca", bundle, "127.0.0.1:1")
	if err != nil {
		t.Fatal(err)
	}
	if pool, err := Authorities(bundle); err != nil || !pool.Equal(member.Get().Config.RootCAs) {
		t.Errorf("a client reads other authorities; error: %v", err)
	}
}
