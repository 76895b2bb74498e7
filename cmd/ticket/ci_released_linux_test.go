package main

import (
	"os"
	"testing"

	"ticketing/test/kit/require"
)

// Users have copied these scripts from docs/CI.md of release 1.6.0. The table has what they did with that release's ticket.
func TestTheReleasedCIScriptsKeepTheirExitCodesAndOutput(t *testing.T) {
	r := newRepository(t)
	for _, name := range []string{"with-gpus", "staging"} {
		r.save("ci/"+name, string(require.Value(os.ReadFile("testdata/ci-1.6.0/"+name))))
	}
	const other = "PULL_REQUEST=acme/shop/13 "
	for _, c := range []struct {
		line   string
		code   int
		stdout string // N stands for a token
	}{
		{"ci/with-gpus 2 printenv TICKET_KEYS CUDA_VISIBLE_DEVICES", 0, "gpu/rig1/0 gpu/rig1/1\n0,1\n"},
		{"ci/with-gpus 2 ci/with-gpus 3 printenv CUDA_VISIBLE_DEVICES", 0, "2,3,4\n"},
		{"CUDA_VISIBLE_DEVICES=5 ci/with-gpus 1 printenv CUDA_VISIBLE_DEVICES", 0, "0\n"},
		{`ci/with-gpus 8 sh -c 'echo "$1"; exit 7' sh 'two  words'`, 7, "two  words\n"},
		{"ci/with-gpus 1 sh -c 'work plain >/dev/null 2>&1 &'", 0, ""},
		{"ci/with-gpus 1 sh -c 'kill $$'", 143, ""},
		{"ci/with-gpus 1 ./missing", 127, ""},
		{"ci/with-gpus 9 true", 2, ""},
		{"ci/with-gpus echo hello", 2, ""},
		{"ci/staging take", 0, "N\n"},
		{"ci/staging take", 0, "N\n"},
		{other + "ci/staging use echo testing", 1, ""},
		{other + "ci/staging free", 0, ""},
		{"ci/staging use sh -c 'echo deploying; exit 7'", 7, "deploying\n"},
		{"ci/staging free", 0, ""},
		{"ci/staging free", 0, ""},
		{"ci/staging use echo testing", 1, ""},
	} {
		code, stdout, stderr := finish(t, r.command("env CI=true PULL_REQUEST=acme/shop/12 "+c.line))
		if code != c.code || bigNumber.ReplaceAllString(stdout, "N") != c.stdout {
			t.Errorf("%s ended with %d and printed %q, want %d and %q; its errors are %q", c.line, code, stdout, c.code, c.stdout, stderr)
		}
	}
	r.wantLocks()
	r.awaitWork() // of the background process, which only a pool file would have ended
}
