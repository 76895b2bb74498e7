package gateway

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http/httptest"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

type object map[string]any

var document = sync.OnceValue(func() (o object) {
	if err := json.Unmarshal(openAPI, &o); err != nil {
		panic(err)
	}
	return o
})

// at descends along path and follows references. It returns nil if something is missing.
func (o object) at(path ...string) object {
	for _, name := range path {
		o, _ = o[name].(map[string]any)
		if ref, ok := o["$ref"].(string); ok {
			o = document().at(strings.Split(ref, "/")[1:]...)
		}
	}
	return o
}

func checkDocumented(t *testing.T, path string, w *httptest.ResponseRecorder, body map[string]any) {
	t.Helper()
	response := document().at("paths", path, "post", "responses", fmt.Sprint(w.Code))
	schema := response.at("content", w.Header().Get("Content-Type"), "schema")
	if schema == nil {
		t.Fatalf("%s: response %d is not documented", path, w.Code)
	}
	for name := range response.at("headers") {
		if w.Header().Get(name) == "" {
			t.Errorf("%s: response %d lacks the header %s", path, w.Code, name)
		}
	}
	for _, name := range schema["required"].([]any) {
		if body[name.(string)] == nil {
			t.Errorf("%s: %v lacks %s", path, body, name)
		}
	}
	goTypes := map[any]string{"string": "string", "number": "float64", "integer": "float64", "boolean": "bool", "array": "[]interface {}"}
	for name, value := range body {
		field := schema.at("properties", name)
		enum, isEnum := field["enum"].([]any)
		if goTypes[field["type"]] != fmt.Sprintf("%T", value) || isEnum && !slices.Contains(enum, value) {
			t.Errorf("%s: %s is %#v, but documented as %v", path, name, value, field)
		}
	}
}

func TestOpenAPIDescribesTheParameters(t *testing.T) {
	for _, rt := range routes {
		schema := document().at("paths", "/"+rt.name, "post", "requestBody", "content", "application/json", "schema")
		got, want := slices.Sorted(maps.Keys(schema.at("properties"))), slices.Concat(keyParameters, rt.parameters)
		if slices.Sort(want); !slices.Equal(got, want) || schema["required"] != nil { // each has an alternative
			t.Errorf("%s takes %v, but is documented as %v", rt.name, want, schema)
		}
		defaults, _ := rt.parse(post("/", ""))
		for _, name := range got {
			p, field := defaults, schema.at("properties", name)
			if field["default"] != nil { // a generated client would send it, as if its user had chosen it
				t.Errorf("%s: %s declares a default", rt.name, name)
			}
			value := field["example"]
			if list, isList := value.([]any); isList {
				value = list[0]
			}
			if _, ok := p.set(name, fmt.Sprint(value)); !ok || reflect.DeepEqual(p, defaults) {
				t.Errorf("%s: wrong example for %s: %v", rt.name, name, value)
			}
		}
	}
}

// With a second media type, openapi-python-client generates code that can't be imported.
func TestOpenAPIOffersOneKindOfBodyAndNoOtherParameters(t *testing.T) {
	for _, rt := range routes {
		content := document().at("paths", "/"+rt.name, "post", "requestBody", "content")
		if len(content) != 1 || content.at("application/json", "schema")["additionalProperties"] != false {
			t.Errorf("%s: %v", rt.name, content)
		}
	}
}

func TestOpenAPIPatternsAgreeWithTheParser(t *testing.T) {
	id := strings.Repeat("aB3", 10) + "0f"
	ids := []string{id, id[1:], id + "0", "g" + id[1:]}
	durations := []string{"90", "+1.5", ".5", "1e2", "500ms", "1h30m", "1d12h", "90000µs", "", "-1", "5 m", "1h30", "ms", "soon"}
	keys := []string{"a", "ü/\t", "", "a b", "a\nb", "a\r"}
	samples := map[string][]string{
		"key": keys, "keys": keys, "token": {"7", "", "1e3", "-1"},
		"wait": durations, "lease": durations, "after": durations, "call_id": ids, "abandoned": ids,
	}
	for _, rt := range routes {
		schema := document().at("paths", "/"+rt.name, "post", "requestBody", "content", "application/json", "schema")
		for name := range schema.at("properties") {
			field := schema.at("properties", name)
			if items := field.at("items"); items != nil {
				field = items
			}
			pattern, _ := field["pattern"].(string)
			for _, sample := range samples[name] {
				if _, ok := new(params).set(name, sample); ok != regexp.MustCompile(pattern).MatchString(sample) {
					t.Errorf("%s: the parser says %v to %s=%q, and the pattern %q does not", rt.name, ok, name, sample, pattern)
				}
			}
		}
	}
}
