package explore

import (
	"reflect"
	"testing"

	"ticketing/test/model/logsim"
)

// sample has every kind of field that a state can have.
type sample struct {
	small   uint8 // followed by padding
	array   [2]int
	text    string
	pointer *int
	lists   [][]byte
	table   map[int]*int
	any     any
	set     []int
	noise   *int
	self    *sample
}

var sampleExceptions = treatments{"explore.sample.set": asSet, "explore.sample.noise": ignored, "explore.sample.self": ignored}

func newSample() *sample {
	s := &sample{
		text: "a", pointer: new(1), lists: [][]byte{{1, 2}, {3}}, table: map[int]*int{1: new(1), 2: new(2), 3: new(3)},
		any: new(1), set: []int{1, 2}, noise: new(1),
	}
	s.self = s
	return s
}

func TestAChangeOfACopyShowsInItsDigestAndLeavesTheOriginal(t *testing.T) {
	m := newMirror(sampleExceptions)
	for name, c := range map[string]struct {
		change func(*sample)
		shows  bool
	}{
		"nothing":             {func(*sample) {}, false},
		"number":              {func(s *sample) { s.small++ }, true},
		"array":               {func(s *sample) { s.array[1]++ }, true},
		"string":              {func(s *sample) { s.text = "b" }, true},
		"behind a pointer":    {func(s *sample) { *s.pointer++ }, true},
		"nil pointer":         {func(s *sample) { s.pointer = nil }, true},
		"nested slice":        {func(s *sample) { s.lists[1][0]++ }, true},
		"border of slices":    {func(s *sample) { s.lists = [][]byte{{1}, {2, 3}} }, true},
		"behind a map":        {func(s *sample) { *s.table[2]++ }, true},
		"keys of a map":       {func(s *sample) { s.table[1], s.table[2] = s.table[2], s.table[1] }, true},
		"behind an interface": {func(s *sample) { *s.any.(*int)++ }, true},
		"type in it":          {func(s *sample) { s.any = new(uint(1)) }, true},
		"new in a set":        {func(s *sample) { s.set = append(s.set, 3) }, true},
		"repeated in a set":   {func(s *sample) { s.set = append(s.set, 1) }, false},
		"ignored":             {func(s *sample) { *s.noise++ }, false},
		"through a cycle":     {func(s *sample) { s.self.small++ }, true},
	} {
		original := newSample()
		copied := clone(m, original)
		c.change(copied)
		if shows := m.digest(copied) != m.digest(original); shows != c.shows {
			t.Errorf("%s: the digest changes: %v", name, shows)
		}
		if !reflect.DeepEqual(original, newSample()) {
			t.Errorf("%s: the original has changed", name)
		}
	}
}

// An exception for a field that was renamed would silently multiply the states.
func TestEveryExceptionNamesAField(t *testing.T) {
	fields, seen := map[string]bool{}, map[reflect.Type]bool{}
	var collect func(reflect.Type)
	collect = func(typ reflect.Type) {
		if seen[typ] {
			return
		}
		seen[typ] = true
		switch typ.Kind() {
		case reflect.Struct:
			for f := range typ.Fields() {
				fields[typ.String()+"."+f.Name] = true
				collect(f.Type)
			}
		case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
			collect(typ.Elem())
		}
	}
	collect(reflect.TypeFor[logsim.Simulation]())
	for name := range newMirror(irrelevant, irrelevantInEveryOrder).exceptions {
		if !fields[name] {
			t.Errorf("there is no field %s", name)
		}
	}
}
