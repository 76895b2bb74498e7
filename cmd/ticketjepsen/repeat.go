package main

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/alecthomas/kong"
)

// commandLine repeats the run from any directory. It omits --out, which is then in use.
func (s *settings) commandLine() string {
	var kinds []string
	for _, k := range s.kinds {
		kinds = append(kinds, string(k))
	}
	options := []option{
		{"for", s.For.String()}, {"faults", strings.Join(kinds, ",")}, {"nodes", when(s.Attach == "", fmt.Sprint(s.Nodes))},
		{"clients", fmt.Sprint(s.Clients)}, {"seed", fmt.Sprint(s.Seed)}, {"workloads", s.Workloads}, {"bug", s.Bug},
		{"attach", s.Attach}, {"secrets-dir", s.SecretsDir}, {"tls-ca", s.TLSCA},
		{"auth-token-file", s.AuthTokenFile}, {"admin-token-file", s.AdminTokenFile},
	}
	if s.Bank != nil {
		options = append(options, option{"bank", kong.JoinEscaped(s.Bank, ',')}, option{"bank-fence", string(s.BankFence)})
	}
	words := nonEmpty(quote(s.self), when(s.Memory, "--memory"), when(s.Proxy, "--proxy"), when(s.Netns, "--netns"),
		when(s.PeerTLS, "--peer-tls"))
	if s.TLS != nil {
		words = append(words, fmt.Sprint("--tls=", *s.TLS))
	}
	for _, o := range append(options, s.programs()...) {
		if o.value != "" {
			words = append(words, "--"+o.name, quote(o.value))
		}
	}
	return strings.Join(words, " ")
}

var plainWord = regexp.MustCompile(`^[\w./][\w./,:=@+-]*$`)

// quote makes one word for a POSIX shell.
func quote(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
