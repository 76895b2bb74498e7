package main

import (
	"io"
	"strings"
	"testing"

	"ticketing/server"
)

func TestHelpAndVersionAreWordsAndFlags(t *testing.T) {
	printed := func(args string) string {
		var out strings.Builder
		if code := run(strings.Fields(args), &out, io.Discard, server.DefaultConfig()); code != 0 || out.Len() == 0 {
			t.Errorf("%s: exit %d, output %q", args, code, &out)
		}
		return out.String()
	}
	for word, flag := range map[string]string{"version": "--version", "help": "--help", "help init": "init --help"} {
		if got, want := printed(word), printed(flag); got != want {
			t.Errorf("%s prints %q, but %s prints %q", word, got, flag, want)
		}
	}
}
