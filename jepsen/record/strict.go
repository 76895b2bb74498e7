package record

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"
)

// required lists the fields for which a default of zero would change a verdict.
var required = map[reflect.Type][]string{
	reflect.TypeFor[Op]():       {"client", "conn", "kind", "call", "return"},
	reflect.TypeFor[Fact]():     {"at", "client", "key", "kind", "token", "value"},
	reflect.TypeFor[Event]():    {"from", "until", "kind"},
	reflect.TypeFor[Digest]():   {"node", "index", "hash"},
	reflect.TypeFor[LogLine]():  {"at", "node", "text"},
	reflect.TypeFor[Transfer](): {"id", "teller", "from", "to", "amount", "call", "return", "outcome"},
	reflect.TypeFor[Audit]():    {"at", "balances", "committed"},
}

// decode is json.Unmarshal for a struct, but rejects what that lets pass: invalid UTF-8,
// and fields that are unknown, in the wrong case, repeated, null or missing.
func decode[T any](text []byte, into *T) error {
	if !utf8.Valid(text) {
		return errors.New("not valid UTF-8")
	}
	if err := json.Unmarshal(text, new(json.RawMessage)); err != nil {
		return err
	}
	return decodeObject(text, reflect.ValueOf(into).Elem())
}

func decodeObject(text []byte, into reflect.Value) error {
	d := json.NewDecoder(bytes.NewReader(text))
	if first, _ := d.Token(); first != json.Delim('{') {
		return errors.New("must be a JSON object")
	}
	fields := fieldsOf(into.Type())
	var seen []string
	for d.More() {
		token, err := d.Token()
		var value json.RawMessage
		if err := errors.Join(err, d.Decode(&value)); err != nil {
			return err
		}
		name := token.(string)
		field, known := fields[name]
		if !known {
			return fmt.Errorf("unknown field %q", name)
		}
		if slices.Contains(seen, name) {
			return fmt.Errorf("field %q is repeated", name)
		}
		seen = append(seen, name)
		if err := decodeField(value, into.FieldByIndex(field.Index), field.Tag); err != nil {
			return fmt.Errorf("field %q: %w", name, err)
		}
	}
	for _, name := range required[into.Type()] {
		if !slices.Contains(seen, name) {
			return fmt.Errorf("field %q is missing", name)
		}
	}
	return nil
}

func decodeField(text []byte, into reflect.Value, tag reflect.StructTag) error {
	isList := into.Kind() == reflect.Slice
	switch {
	case isList && into.Type().Elem().Kind() == reflect.Struct && text[0] == '[':
		return decodeObjects(text, into)
	case !isList && string(text) == "null":
		return errors.New("must not be null")
	case strings.HasSuffix(tag.Get("json"), ",string"):
		number, err := strconv.ParseUint(strings.Trim(string(text), `"`), 10, 64)
		if err != nil || text[0] != '"' {
			return errors.New(`must be an unsigned 64-bit number in a string, such as "7"`)
		}
		into.SetUint(number)
	case json.Unmarshal(text, into.Addr().Interface()) != nil:
		return fmt.Errorf("%.40s is not a valid %v", text, into.Kind())
	}
	return nil
}

func decodeObjects(text []byte, into reflect.Value) error {
	var items []json.RawMessage
	if err := json.Unmarshal(text, &items); err != nil {
		return err
	}
	into.Set(reflect.MakeSlice(into.Type(), len(items), len(items)))
	for i, item := range items {
		if err := decodeObject(item, into.Index(i)); err != nil {
			return fmt.Errorf("item %d: %w", i+1, err)
		}
	}
	return nil
}

var fieldCache sync.Map // a history has millions of objects of one type

func fieldsOf(t reflect.Type) map[string]reflect.StructField {
	if cached, ok := fieldCache.Load(t); ok {
		return cached.(map[string]reflect.StructField)
	}
	fields := map[string]reflect.StructField{}
	for _, f := range reflect.VisibleFields(t) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" && name != "-" {
			fields[name] = f
		}
	}
	fieldCache.Store(t, fields)
	return fields
}
