// Package rawargs makes kong pass on arguments, flags and environment values
// byte for byte. By default kong sends text through JSON, which replaces each
// byte that is not UTF-8 with U+FFFD and so turns one file name into another.
//
// It covers strings, lists of strings, and strings tagged type:"path". Any
// other type that keeps its text needs a mapper here, even if it has an
// UnmarshalText method.
package rawargs

import (
	"errors"
	"fmt"
	"reflect"
	"unicode/utf8"

	"github.com/alecthomas/kong"
)

// Option replaces the mappers of kong that would change text.
func Option() kong.Option {
	return kong.OptionFunc(func(k *kong.Kong) error {
		return errors.Join(
			kong.KindMapper(reflect.String, kong.MapperFunc(decodeString)).Apply(k),
			kong.KindMapper(reflect.Slice, kong.MapperFunc(decodeList)).Apply(k),
			kong.NamedMapper("path", kong.MapperFunc(decodePath)).Apply(k),
		)
	})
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
	mappers := kong.NewRegistry().RegisterDefaults().RegisterKind(reflect.String, kong.MapperFunc(decodeString))
	return mappers.ForValue(target).Decode(ctx, target)
}
