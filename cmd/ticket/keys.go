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
	if keys := strings.Split(string(l), " "); len(keys) > 1 && o.hasAudience() {
		o.warnf("locking %d keys, because a space separates keys: %s", len(keys), strings.Trim(fmt.Sprintf("%q", keys), "[]"))
	}
}
