// Package tomltext decodes TOML. It stands apart from package credentials, which reads the rights
// file with it, because the Go client imports that package and must not link a TOML parser.
package tomltext

import (
	"bytes"
	"errors"
	"strings"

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
	line, _ = located.Position()
	problem, _, _ := strings.Cut(strings.TrimPrefix(located.Error(), "toml: "), " into ") // a Go type follows
	return line, errors.New(problem)
}
