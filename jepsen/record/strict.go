package record

import (
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"reflect"
)

var strict = json.JoinOptions(
	json.RejectUnknownMembers(true),
	jsonv1.FormatDurationAsNano(true),
	json.WithUnmarshalers(json.UnmarshalFromFunc(refuseNull)),
)

// complete names the fields for which a default of zero would change a verdict. None of these types contains another.
var complete = json.WithUnmarshalers(json.JoinUnmarshalers(
	json.UnmarshalFromFunc(refuseNull),
	requiring[Op]("client", "conn", "kind", "call", "return"),
	requiring[Fact]("at", "client", "key", "kind", "token", "value"),
	requiring[Event]("from", "until", "kind"),
	requiring[Digest]("node", "index", "hash"),
	requiring[LogLine]("at", "node", "text"),
	requiring[Transfer]("id", "teller", "from", "to", "amount", "call", "return", "outcome"),
	requiring[Audit]("at", "balances", "committed"),
))

// decode is json.Unmarshal, but also rejects fields that are unknown, null or missing.
func decode[T any](text []byte, into *T) error {
	err := json.Unmarshal(text, into, strict, complete)
	if e, ok := errors.AsType[*json.SemanticError](err); ok && e.JSONKind == '0' && e.Err == nil && e.GoType.Kind() == reflect.Uint64 {
		return fmt.Errorf(`%w: write it as a string, such as "7"`, err) // the library's message does not say why a number is wrong
	}
	return err
}

// refuseNull makes an exception for lists, since encoding/json writes an empty one as null.
func refuseNull(d *jsontext.Decoder, into any) error {
	if d.PeekKind() == 'n' && reflect.TypeOf(into).Elem().Kind() != reflect.Slice {
		return errors.New("must not be null")
	}
	return errors.ErrUnsupported // leaves the value to package json
}

func requiring[T any](names ...string) *json.Unmarshalers {
	return json.UnmarshalFunc(func(text []byte, into *T) error {
		var fields map[string]jsontext.Value
		if err := json.Unmarshal(text, into, strict); err != nil {
			return err
		}
		if err := json.Unmarshal(text, &fields); err != nil {
			return err
		}
		for _, name := range names {
			if fields[name] == nil {
				return fmt.Errorf("field %q is missing", name)
			}
		}
		return nil
	})
}
