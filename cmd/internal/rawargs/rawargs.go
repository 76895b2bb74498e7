// Package rawargs makes kong pass on arguments, flags and environment values
// byte for byte. By default kong sends text through JSON, which replaces each
// byte that is not UTF-8 with U+FFFD and so turns one file name into another.
//
// It covers strings, lists of strings, and strings tagged type:"path". Any
// other type that keeps its text needs a mapper here, even if it has an
// UnmarshalText method.
//
// It also makes whole numbers decimal. By default kong reads 010 as 8.
package rawargs

import (
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"unicode/utf8"

	"github.com/alecthomas/kong"
)

// Option replaces the mappers of kong that would change text, or read a number in another base.
func Option() kong.Option {
	return kong.OptionFunc(func(k *kong.Kong) error {
		err := errors.Join(
			kong.KindMapper(reflect.Slice, kong.MapperFunc(decodeList)).Apply(k),
			kong.NamedMapper("path", kong.MapperFunc(decodePath)).Apply(k),
		)
		for kind, mapper := range scalarMappers {
			err = errors.Join(err, kong.KindMapper(kind, mapper).Apply(k))
		}
		return err
	})
}

var scalarMappers = map[reflect.Kind]kong.MapperFunc{
	reflect.String: decodeString,
	reflect.Int:    decodeNumber, reflect.Int8: decodeNumber, reflect.Int16: decodeNumber, reflect.Int32: decodeNumber, reflect.Int64: decodeNumber,
	reflect.Uint: decodeNumber, reflect.Uint8: decodeNumber, reflect.Uint16: decodeNumber, reflect.Uint32: decodeNumber, reflect.Uint64: decodeNumber,
}

func decodeNumber(ctx *kong.DecodeContext, target reflect.Value) error {
	token, err := ctx.Scan.PopValue("number")
	if err != nil {
		return err
	}
	if text, bits := token.String(), target.Type().Bits(); target.CanInt() {
		var n int64
		n, err = strconv.ParseInt(text, 10, bits)
		target.SetInt(n)
	} else {
		var n uint64
		n, err = strconv.ParseUint(text, 10, bits)
		target.SetUint(n)
	}
	if err != nil {
		return fmt.Errorf("expected a decimal number, but got %q: %w", token.String(), errors.Unwrap(err))
	}
	return nil
}

func decodeString(ctx *kong.DecodeContext, target reflect.Value) error {
	token, err := ctx.Scan.PopValue("string")
	if err != nil {
		return err
	}
	target.SetString(token.String())
	return nil
}

// decodePath expands a path in the same cases as kong does.
func decodePath(ctx *kong.DecodeContext, target reflect.Value) error {
	token, err := ctx.Scan.PopValue("file")
	if err != nil {
		return err
	}
	path := token.String()
	clearsDefault := path == "" && ctx.Value.HasDefault
	if path != "-" && !clearsDefault {
		path = kong.ExpandPath(path)
	}
	target.SetString(path)
	return nil
}

// decodeList rejects a flag value that is not UTF-8, because kong splits it
// rune by rune. Positional arguments are not split and may contain any bytes.
func decodeList(ctx *kong.DecodeContext, target reflect.Value) error {
	if text := ctx.Scan.Peek().String(); ctx.Value.Flag != nil && !utf8.ValidString(text) {
		return fmt.Errorf("%q is not valid UTF-8", text)
	}
	mappers := kong.NewRegistry().RegisterDefaults()
	for kind, mapper := range scalarMappers {
		mappers.RegisterKind(kind, mapper)
	}
	return mappers.ForValue(target).Decode(ctx, target)
}
