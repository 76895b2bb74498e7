package hold

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"ticketing/client"
	"ticketing/cmd/ticket/internal/exit"
	"ticketing/cmd/ticket/internal/input"
	"ticketing/cmd/ticket/internal/output"
	"ticketing/proto"
)

// keyList is one key, or several with a space between each two.
type keyList string

// Validate is called by the parser. It tidies a pool, which often comes from a file, into keys with single spaces.
func (l *keyList) Validate(parsed *kong.Context) error {
	if !mayNameAPool(parsed) {
		return input.WithAdviceForNames(l.check(proto.SetMaxKeys, "can be locked together (for more, see docs/FENCING.md#lock-more-than-16-keys)"), string(*l))
	}
	*l = keyList(strings.Join(l.split(), " "))
	return l.check(proto.PoolMaxKeys, "can be in a pool")
}

// mayNameAPool reports whether the command is about only some of its keys.
func mayNameAPool(parsed *kong.Context) bool {
	command := parsed.Selected().Name
	findsByID := input.TimesGiven(parsed, "holder-id") > 0 && (command == "renew" || command == "release")
	return findsByID || input.TimesGiven(parsed, "take") > 0
}

// check refuses surplus spaces, so that "$a $b" with an empty variable does not silently lock less.
func (l keyList) check(most int, whatFor string) error {
	keys := slices.Sorted(strings.SplitSeq(string(l), " "))
	if len(keys) > most {
		return fmt.Errorf("%d keys: at most %d %s", len(keys), most, whatFor)
	}
	for i, key := range keys {
		if key == "" && len(keys) > 1 {
			return fmt.Errorf("%q has an empty key: separate keys with single spaces", string(l))
		}
		if i > 0 && key == keys[i-1] {
			return fmt.Errorf("key %q is listed twice", key)
		}
		if err := input.Key(key).Check(); err != nil {
			return err
		}
	}
	return nil
}

// split separates keys at the characters that no key can contain. A tab is not among those.
func (l keyList) split() []string {
	return strings.FieldsFunc(string(l), func(c rune) bool { return c == ' ' || c == '\r' || c == '\n' })
}

func (l keyList) sorted() []string { return slices.Sorted(slices.Values(l.split())) }

func (l keyList) hasSeveral() bool { return strings.Contains(string(l), " ") }

// first is the key by which a server renews and releases all of them.
func (l keyList) first() string { return l.sorted()[0] }

// explainNotHeld completes the error of a renewal or release, whose token may belong to the whole of l as one name.
func (l keyList) explainNotHeld(err error) error {
	if l.hasSeveral() && errors.Is(err, client.ErrNotHeld) {
		return fmt.Errorf("%w; a space separates keys, so %s", err, input.AdviceForNames)
	}
	return err
}

// KeyFlags is the command "ticket key".
type KeyFlags struct {
	Name string `arg:"" help:"Any text of up to 64 KiB. Put -- before one that begins with a hyphen."`
}

// Help is printed below the flags.
func (*KeyFlags) Help() string {
	return `The client libraries lock any name by mapping it to a key. The other commands take only keys, so give them this one to use the same lock. A name that is a valid key is printed unchanged. No server is asked.

Examples:

    ticket key "nightly report"
    ticket run "$(ticket key "nightly report")" -- true`
}

// Run prints the key of a name.
func (f *KeyFlags) Run(out *output.Streams) error {
	key, err := proto.KeyFor(f.Name)
	if err != nil {
		return exit.Error{Code: exit.Usage, Err: err}
	}
	return out.Result(map[string]string{"key": key}, "%s\n", shownKeys(out, key))
}

// shownKeys joins keys for standard output. A script gets them unchanged, but a terminal would obey their escapes.
func shownKeys(out *output.Streams, keys ...string) string {
	if !output.IsTerminal(out.Stdout) {
		return strings.Join(keys, " ")
	}
	var shown []string
	for _, key := range keys {
		shown = append(shown, output.Printable(key))
	}
	return strings.Join(shown, " ")
}
