// Package tomltext decodes TOML. It stands apart from package credentials, which reads the rights
// file with it, because the Go client imports that package and must not link a TOML parser.
package tomltext

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/pelletier/go-toml/v2"
)

// Decode fills v from text, and refuses fields that v does not have. If it knows where the text is
// wrong, it also returns that line, counted from 1. The error does not quote the line.
func Decode(text []byte, v any) (line int, err error) {
	err = toml.NewDecoder(bytes.NewReader(text)).DisallowUnknownFields().Decode(v)
	located, ok := errors.AsType[*toml.DecodeError](err)
	if !ok {
		return 0, err
	}
	line, column := located.Position()
	problem, goType, _ := strings.Cut(strings.TrimPrefix(located.Error(), "toml: "), " into ")
	if key := located.Key(); len(key) > 0 && strings.HasPrefix(goType, "struct field") { // any other key may be a stray secret
		problem = key[len(key)-1] + ": " + problem
	}
	return line, errors.New(withWholeCharacter(problem, bytes.Split(text, []byte("\n"))[line-1][column-1:]))
}

// withWholeCharacter corrects a problem about the first character of rest that is not ASCII. The parser takes its first
// byte for the character, and so calls a no-break space U+00C2.
func withWholeCharacter(problem string, rest []byte) string {
	rest = bytes.TrimLeftFunc(rest, func(r rune) bool { return r < utf8.RuneSelf })
	r, size := utf8.DecodeRune(rest)
	if size < 2 {
		return problem
	}
	return strings.Replace(problem, fmt.Sprintf("%#U", rest[0]), fmt.Sprintf("%#U", r), 1)
}
