package main

import (
	"strings"
	"testing"

	"ticketing/test/kit/tempdir"
)

func TestSecretFilesAsPeopleSaveThem(t *testing.T) {
	t.Parallel()
	flags := func(text string) []string {
		path := tempdir.PrivateFile(t, text)
		return []string{"--auth-token-file=" + path, "--admin-token-file=" + path}
	}
	for _, tc := range []struct{ server, client string }{
		{"word\n", "\ufeffword\r\n"},
		{"\ufeff\"word\" \r\n", "\nword\n"},
		{"# old\nword\n", "\n'word'\n"},
	} {
		s := serveProcess(t, flags(tc.server)...)
		for _, args := range [][]string{{"acquire", "--lease=30s", "k"}, {"status"}} {
			_, stderr := wantCode(t, ticket(t, s, append(args, flags(tc.client)...)...), 0)
			if strings.Contains(stderr, "secret") {
				t.Errorf("%s with %q: standard error is %q", args[0], tc.client, stderr)
			}
		}
	}
}
