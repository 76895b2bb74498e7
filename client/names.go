package client

import (
	"slices"

	"ticketing/proto"
)

// KeyFor returns the key that stands for name on the server. Every call that takes a key accepts any
// name, and maps it in this way, as the clients for the other languages do.
//
// A name of 1 to 128 bytes without spaces or line breaks is its own key. The key of any other is its
// first 95 bytes or fewer, with "_" for those characters, then "#" and a hash of the whole name. The
// error is ErrArgument if name is empty, longer than 64 KiB, or not UTF-8.
func KeyFor(name string) (string, error) {
	key, err := proto.KeyFor(name)
	if err != nil {
		return "", invalid("%v", err)
	}
	return key, nil
}

// sortedKeys returns the distinct keys for names, in a new slice.
func sortedKeys(names ...string) ([]string, error) { return sortedKeysUpTo(SetKeysMax, names) }

// sortedKeysUpTo is sortedKeys with another limit than that of a key set.
func sortedKeysUpTo(most int, names []string) (keys []string, err error) {
	keys = make([]string, len(names))
	for i, name := range names {
		if keys[i], err = KeyFor(name); err != nil {
			return nil, err
		}
	}
	if len(keys) > 1 {
		slices.Sort(keys)
		keys = slices.Compact(keys)
	}
	if len(keys) < 1 || len(keys) > most {
		what, advice := "a key set", ""
		if most > SetKeysMax {
			what = "a pool"
		} else if len(keys) > most {
			advice = "; for more, see docs/FENCING.md#lock-more-than-16-keys"
		}
		return nil, invalid("got %d keys, %s must have 1 to %d%s", len(keys), what, most, advice)
	}
	return keys, nil
}

// mappedNames has, by their keys, those of a caller's names that are not their own keys. Usually it is nil.
type mappedNames map[string]string

// mappedNamesOf takes names that are known to be valid.
func mappedNamesOf(names []string) (mapped mappedNames) {
	for _, name := range names {
		if key, _ := proto.KeyFor(name); key != name {
			if mapped == nil {
				mapped = mappedNames{}
			}
			mapped[key] = name
		}
	}
	return mapped
}

// forKeys returns the name of each key, in a new slice.
func (m mappedNames) forKeys(keys []string) []string {
	names := slices.Clone(keys)
	for i, key := range keys {
		if name, isMapped := m[key]; isMapped {
			names[i] = name
		}
	}
	return names
}
