package main

import (
	"fmt"
	"slices"
	"strings"

	"ticketing/proto"
)

// lockKey is a key that the protocol accepts.
type lockKey string

// Validate is called by the parser.
func (k lockKey) Validate() error {
	if !proto.ValidKey([]byte(k)) {
		return fmt.Errorf("key %q must be 1 to %d bytes of UTF-8 without spaces or line breaks", string(k), proto.KeyMaxBytes)
	}
	return nil
}

// keyList is one key, or several with a space between each two.
type keyList string

// Validate is called by the parser. Surplus spaces are an error, so that "$a $b"
// with an empty variable does not silently lock less.
func (l keyList) Validate() error {
	keys := l.sorted()
	if len(keys) > proto.SetMaxKeys {
		return fmt.Errorf("%d keys: at most %d can be locked together", len(keys), proto.SetMaxKeys)
	}
	for i, key := range keys {
		if key == "" && len(keys) > 1 {
			return fmt.Errorf("%q has an empty key: separate keys with single spaces", string(l))
		}
		if i > 0 && key == keys[i-1] {
			return fmt.Errorf("key %q is listed twice", key)
		}
		if err := lockKey(key).Validate(); err != nil {
			return err
		}
	}
	return nil
}

func (l keyList) sorted() []string { return slices.Sorted(strings.SplitSeq(string(l), " ")) }

// first is the key by which a server renews and releases all of them.
func (l keyList) first() string { return l.sorted()[0] }

// showSplit names several keys to a person, who may have meant one key with a space in it.
func (o *output) showSplit(l keyList) {
	if keys := strings.Split(string(l), " "); len(keys) > 1 && !o.quiet && !o.json {
		o.warnf("locking %d keys, because a space separates keys: %s; for one lock with that name, use the key that \"ticket key NAME\" prints",
			len(keys), strings.Trim(fmt.Sprintf("%q", keys), "[]"))
	}
}

type keyFlags struct {
	Name string `arg:"" help:"Any text of up to 64 KiB. Put -- before one that begins with a hyphen."`
}

// Help is printed below the flags.
func (*keyFlags) Help() string {
	return `The client libraries lock any name by mapping it to a key. The other commands take only keys, so give them this one to use the same lock. A name that is a valid key is printed unchanged. No server is asked.

Examples:

    ticket key "nightly report"
    ticket run "$(ticket key "nightly report")" -- true`
}

// Run prints the key of a name.
func (f *keyFlags) Run(out *output) error {
	key, err := proto.KeyFor(f.Name)
	if err != nil {
		return exitError{exitUsage, err}
	}
	return out.result(map[string]string{"key": key}, "%s\n", key)
}
