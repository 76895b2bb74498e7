package pool

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	textunicode "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"ticketing/proto"
)

var variableName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// crBeforeLF matches a CRLF, also one into which a tool such as sed has put the words that it was to append to the line.
var crBeforeLF = regexp.MustCompile(`\r(([ \t][^\r\n]*)?\n)`)

func parse(content []byte) (Devices, error) {
	content, _, err := transform.Bytes(textunicode.BOMOverride(transform.Nop), content)
	if err != nil {
		return nil, err
	}
	var devices Devices
	text := strings.ReplaceAll(crBeforeLF.ReplaceAllString(string(content), "$1"), "\r", "\n")
	for i, line := range strings.Split(text, "\n") {
		// Files that were joined with cat have a mark in the middle.
		if err := devices.addLine(i+1, strings.TrimPrefix(line, "\ufeff")); err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	if len(devices) == 0 {
		return nil, errors.New("the file has no device: write one key on each line")
	}
	return devices, nil
}

func (ds *Devices) addLine(number int, line string) error {
	words, comment, err := splitLine(line)
	if err != nil || len(words) == 0 {
		return err
	}
	if err := checkKey(words[0]); err != nil {
		return err
	}
	d := Device{Key: words[0], Variables: map[string]string{}, Comment: comment, Line: number}
	for _, word := range words[1:] {
		if err := d.addWord(word); err != nil {
			return err
		}
	}
	for _, earlier := range *ds {
		if err := d.checkAgainst(earlier); err != nil {
			return err
		}
	}
	if len(*ds) == proto.PoolMaxKeys {
		return fmt.Errorf("a pool has at most %d devices", proto.PoolMaxKeys)
	}
	*ds = append(*ds, d)
	return nil
}

// splitLine leaves the quotes in the words. A # inside a word begins no comment, because keys can contain it.
func splitLine(line string) (words []string, comment string, err error) {
	for {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			return words, strings.TrimSpace(strings.TrimLeft(line, "#")), nil
		}
		end, err := endOfWord(line)
		if err != nil {
			return nil, "", err
		}
		words, line = append(words, line[:end]), line[end:]
	}
}

func endOfWord(text string) (int, error) {
	var quote rune
	for i, r := range text {
		switch {
		case quote == 0 && unicode.IsSpace(r):
			return i, nil
		case r == utf8.RuneError, r == 0:
			return 0, errors.New("this is not UTF-8 text: save the file as UTF-8")
		case !unicode.IsGraphic(r) && r != '\t':
			return 0, fmt.Errorf("remove the invisible character %U", r)
		case r == quote:
			quote = 0
		case quote == 0 && (r == '"' || r == '\''):
			quote = r
		}
	}
	if quote != 0 {
		return 0, fmt.Errorf("the quote %c is not closed", quote)
	}
	return len(text), nil
}

func isOut(word string) bool { return strings.EqualFold(word, "out") }

// isQuote includes the typographic quotes of word processors.
func isQuote(r rune) bool { return unicode.Is(unicode.Quotation_Mark, r) }

// checkKey refuses more than a server does, because each mistyped key would be a new, free device.
func checkKey(key string) error {
	switch {
	case strings.ContainsAny(key, ",;"):
		return fmt.Errorf("the key %q has a comma or semicolon: write one device on each line, with spaces between the words", key)
	case strings.Contains(key, "="), isOut(key):
		return fmt.Errorf("the line begins with %q: put the device's key first", key)
	case strings.ContainsAny(key, "*${`"):
		return fmt.Errorf("the key %q would not be expanded: write each key in full", key)
	case strings.ContainsFunc(key, isQuote):
		return fmt.Errorf("write the key %s without quotes", key)
	case !proto.ValidKey([]byte(key)):
		return fmt.Errorf("the key is longer than %d bytes", proto.KeyMaxBytes)
	}
	return nil
}

func (d *Device) addWord(word string) (err error) {
	name, value, isPair := strings.Cut(word, "=")
	switch _, isRepeated := d.Variables[name]; {
	case isOut(word):
		d.Out = true
	case !isPair, name == "out", !variableName.MatchString(name):
		return fmt.Errorf(`stray word %q: after the key, expected NAME=value, "out" or a # comment`, word)
	case isRepeated:
		return fmt.Errorf("%s is set twice", name)
	case strings.HasPrefix(name, "TICKET_"):
		return fmt.Errorf("%s cannot be set here: names that begin with TICKET_ are ticket's own", name)
	default:
		d.Variables[name], err = unquote(value)
	}
	return err
}

// unquote takes a value whose quotes are all closed.
func unquote(value string) (string, error) {
	for _, quote := range []string{`"`, `'`} {
		if strings.HasPrefix(value, quote) && strings.HasSuffix(value, quote) && strings.Count(value, quote) == 2 {
			return strings.Trim(value, quote), nil
		}
	}
	switch {
	case strings.ContainsFunc(value, isQuote):
		return "", fmt.Errorf("the value %s needs one pair of straight quotes around all of it", value)
	case strings.ContainsAny(value, ",;"): // "PORT=1,out" must not leave the device in
		return "", fmt.Errorf("the value %s has a comma or semicolon: separate words with spaces, or quote it if it is one value", value)
	}
	return value, nil
}

func (d *Device) checkAgainst(earlier Device) error {
	switch {
	case d.Key == earlier.Key:
		return fmt.Errorf("the key %s is on line %d too", d.Key, earlier.Line)
	case len(d.Variables) > 0 && maps.Equal(d.Variables, earlier.Variables):
		return fmt.Errorf("the variables are identical to those on line %d, so two jobs would get one device", earlier.Line)
	}
	return cmp.Or(checkHasVariables(*d, earlier), checkHasVariables(earlier, *d))
}

func checkHasVariables(d, of Device) error {
	for _, name := range slices.Sorted(maps.Keys(of.Variables)) {
		if _, has := d.Variables[name]; !has {
			return fmt.Errorf("%s is set on line %d but not on line %d: every device needs it", name, of.Line, d.Line)
		}
	}
	return nil
}
