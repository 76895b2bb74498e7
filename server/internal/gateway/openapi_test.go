package gateway

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http/httptest"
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
	goTypes := map[any]string{"string": "string", "number": "float64", "integer": "float64", "boolean": "bool"}
	for name, value := range body {
		field := schema.at("properties", name)
		enum, isEnum := field["enum"].([]any)
		if goTypes[field["type"]] != fmt.Sprintf("%T", value) || isEnum && !slices.Contains(enum, value) {
			t.Errorf("%s: %s is %#v, but documented as %v", path, name, value, field)
		}
	}
}

func TestOpenAPIDescribesTheParameters(t *testing.T) {
	if n := len(document().at("paths")); n != len(routes) {
		t.Errorf("%d paths for %d routes", n, len(routes))
	}
	for _, rt := range routes {
		schema := document().at("paths", "/"+rt.name, "post", "requestBody", "content", "application/json", "schema")
		got, want := slices.Sorted(maps.Keys(schema.at("properties"))), slices.Concat(rt.required, rt.optional)
		if slices.Sort(want); !slices.Equal(got, want) || fmt.Sprint(schema["required"]) != fmt.Sprint(rt.required) {
			t.Errorf("%s takes %v and requires %v, but is documented as %v", rt.name, want, rt.required, schema)
		}
		defaults, _ := rt.parse(post("/", ""))
		for _, name := range got {
			p, field := defaults, schema.at("properties", name)
			value, isDefault := field["default"]
			if !isDefault {
				value = field["example"]
			}
			if _, ok := p.set(name, fmt.Sprint(value)); !ok || isDefault != (p == defaults) {
				t.Errorf("%s: wrong default or example for %s: %v", rt.name, name, value)
			}
		}
	}
}
