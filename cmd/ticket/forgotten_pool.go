package main

import (
	"os"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"ticketing/cmd/ticket/internal/output"
	"ticketing/cmd/ticket/internal/pool"
)

// poolFileCheckTimeout limits how long the warning can delay a command whose key is a path on a hung file system.
const poolFileCheckTimeout = time.Second

// warnOfForgottenPool warns if a key of the command is the path of a pool file. Such a job would run on any device, so
// even --quiet prints it. It needs a terminal or CI, because a path is a legal key, and cron would send it as mail.
func warnOfForgottenPool(out *output.Streams, parsed *kong.Context) {
	keys := givenKeys(parsed)
	if len(keys) == 0 || os.Getenv("CI") == "" && !output.IsWatched(out.Stderr) {
		return
	}
	found := make(chan int, 1)
	go func() { found <- slices.IndexFunc(keys, pool.IsFileWithVariables) }()
	select {
	case i := <-found:
		if i >= 0 {
			out.Warnf(`%s is a pool file, but here it is only a key, which has nothing to do with its devices; `+
				`use "ticket run --pool" or "ticket inspect --pool"`, output.Printable(keys[i]))
		}
	case <-time.After(poolFileCheckTimeout):
	}
}

// givenKeys includes the whole argument, because a path may have spaces.
func givenKeys(parsed *kong.Context) []string {
	for _, p := range parsed.Path {
		if p.Positional != nil && p.Positional.Name == "key" {
			argument := reflect.Indirect(p.Positional.Target).String()
			return slices.Compact(append(strings.Fields(argument), argument))
		}
	}
	return nil
}
