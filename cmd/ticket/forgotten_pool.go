package main

import (
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"ticketing/cmd/ticket/internal/input"
	"ticketing/cmd/ticket/internal/output"
	"ticketing/cmd/ticket/internal/pool"
)

// poolFileCheckTimeout limits how long the check can delay a command whose key is a path on a hung file system.
const poolFileCheckTimeout = time.Second

// checkForgottenPool refuses to lock the path of a pool file, since such a job would run on any device. A path is a legal
// key, so --all allows it, and the other commands only warn, unless cron would send that as mail.
func checkForgottenPool(out *output.Streams, parsed *kong.Context) error {
	keys, command := givenKeys(parsed), parsed.Selected().Name
	locks := command == "run" || command == "acquire"
	if len(keys) == 0 || input.TimesGiven(parsed, "all") > 0 || !locks && os.Getenv("CI") == "" && !output.IsWatched(out.Stderr) {
		return nil
	}
	path := findPoolFile(keys)
	if path == "" {
		return nil
	}
	problem := output.Printable(path) + " is a pool file, but here it is only a key, which has nothing to do with its devices"
	if locks {
		return fmt.Errorf(`%s: use "ticket run --pool FILE", or add --all if you do mean that key`, problem)
	}
	out.Warnf(`%s; use "ticket inspect --pool FILE"`, problem)
	return nil
}

// findPoolFile returns "" if there is none among paths.
func findPoolFile(paths []string) string {
	found := make(chan int, 1)
	go func() { found <- slices.IndexFunc(paths, pool.IsFileWithVariables) }()
	select {
	case i := <-found:
		if i >= 0 {
			return paths[i]
		}
	case <-time.After(poolFileCheckTimeout):
	}
	return ""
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
