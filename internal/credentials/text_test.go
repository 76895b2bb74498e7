package credentials

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"time"

	"ticketing/internal/credentials/certtest"
)

// Here ^ is a byte order mark. The first spelling is sent, so it must be what the
// first release reads from the same file.
func TestAcceptedSpellingsOfSecrets(t *testing.T) {
	f := newFolder(t)
	for _, tc := range []struct {
		text, want string
		warnedLine int
	}{
		{"a", "a|^a", 0},
		{"a\r\nb c\n", "a|^a|b c|^b c", 0},
		{"^a\r\n^b", "^a|a|^b|b", 0},
		{"^\r\n \t\na\n\n", "a|^a", 0},
		{"a\n\nb \n", "a|^a|b |b|^b |^b", 3},
		{`"a" `, `"a" |"a"|a|^"a" |^"a"|^a`, 1},
		{"^'a'", "^'a'|'a'|a|^a", 1},
		{`"a'`, `"a'|^"a'`, 0},
		{`""`, `""|^""`, 0},
		{"\xff\xferandom\x00", "\xff\xferandom\x00|^\xff\xferandom\x00", 0},
	} {
		secrets, err := Secrets("--secrets", f.write("s", strings.ReplaceAll(tc.text, "^", byteOrderMark)))
		if err != nil {
			t.Fatalf("%q: %v", tc.text, err)
		}
		if got := strings.ReplaceAll(string(bytes.Join(secrets.Get(), []byte("|"))), byteOrderMark, "^"); got != tc.want {
			t.Errorf("%q: accepts %q, want %q", tc.text, got, tc.want)
		}
		var log logged
		NewWatcher(log.logger()).Secrets(secrets)
		if want := min(tc.warnedLine, 1); log.count("WARN") != want || log.count(fmt.Sprint("line ", tc.warnedLine)) != want {
			t.Errorf("%q: logged %q", tc.text, &log.text)
		}
	}
}

func TestUTF16IsRefusedByName(t *testing.T) {
	f := newFolder(t)
	for _, order := range []binary.AppendByteOrder{binary.LittleEndian, binary.BigEndian} {
		for _, text := range []string{byteOrderMark + "secret\r\n", "secret"} {
			var encoded []byte
			for _, r := range text {
				encoded = order.AppendUint16(encoded, uint16(r))
			}
			path := f.write("s", string(encoded))
			var errs [4]error
			_, errs[0] = Secrets("--secrets", path)
			_, errs[1] = ForClients(Pair{Cert: path, Key: path}, "")
			_, errs[2] = ClientSecret(path, nil)
			_, errs[3] = Authorities(path)
			if strings.Count(fmt.Sprint(errs), path+" is encoded as UTF-16") != len(errs) {
				t.Errorf("%q: %v", encoded, errs)
			}
		}
	}
}

func TestFilesMayBeJoinedWithoutAFinalNewline(t *testing.T) {
	f, root := newFolder(t), certtest.NewAuthority()
	upper := root.Intermediate(time.Hour)
	lower := upper.Intermediate(time.Hour)
	cert, key := lower.Issue(certtest.Options{})
	for _, start := range []string{"", byteOrderMark, "Bag Attributes\n", "# a comment\r\n"} {
		join := func(files ...[]byte) (text string) {
			for _, file := range files {
				text += start + strings.TrimSpace(string(file))
			}
			return text
		}
		for _, all := range []string{string(cert) + join(lower.PEM, upper.PEM) + "\n" + string(key), join(cert, lower.PEM, upper.PEM, key)} {
			pair := Pair{Cert: f.write("all", all), Key: f.path("all")}
			bundle := f.write("ca", join(certtest.NewAuthority().PEM, root.PEM))
			if _, err := ForMembers(pair, "--ca", bundle, "127.0.0.1:1"); err != nil {
				t.Errorf("%q: %v", start, err)
			}
			if certs, err := AuthorityCertificates(bundle); len(certs) != 2 {
				t.Errorf("%q: a client reads %d authorities; error: %v", start, len(certs), err)
			}
		}
	}
}

func TestADamagedCertificateIsNotSkippedInSilence(t *testing.T) {
	f, a := newFolder(t), certtest.NewAuthority()
	cert, key := a.Issue(certtest.Options{})
	whole := string(certtest.NewAuthority().PEM)
	for extra, warnings := range map[string]int{whole: 0, "#" + whole: 0, whole[:200]: 2, whole[:100] + "!" + whole[100:]: 2} {
		pair := Pair{Cert: f.write("cert", string(cert)+extra), Key: f.write("key", string(key))}
		member, err := ForMembers(pair, "--ca", f.write("ca", string(a.PEM)+extra), "127.0.0.1:1")
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(member.warnings); strings.Count(got, "only 1 of the 2 certificates") != warnings {
			t.Errorf("%q: %s", extra, got)
		}
	}
}

func TestEditorsHideNoCertificate(t *testing.T) {
	f, a, other := newFolder(t), certtest.NewAuthority(), certtest.NewAuthority()
	cert, key := a.Issue(certtest.Options{})
	for prefix, lineEnd := range map[string]string{byteOrderMark: "\r\n", "\n\n": " \n\n", "  ": "\r"} {
		save := func(pem []byte) string { return prefix + strings.ReplaceAll(string(pem), "\n", lineEnd) }
		pair := Pair{Cert: f.write("cert", save(cert)), Key: f.write("key", save(key))}
		bundle := f.write("ca", save(other.PEM)+save(a.PEM))
		member, err := ForMembers(pair, "--ca", bundle, "127.0.0.1:1")
		if err != nil {
			t.Fatalf("%q: %v", prefix, err)
		}
		if pool, err := Authorities(bundle); err != nil || !pool.Equal(member.Get().Config.RootCAs) {
			t.Errorf("%q: a client reads other authorities; error: %v", prefix, err)
		}
	}
}
