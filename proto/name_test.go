package proto_test

import (
	"strings"
	"testing"
	"unicode/utf8"

	"ticketing/proto"
	"ticketing/proto/prototest"
)

func TestNamesMapToTheKeysOfTheVectors(t *testing.T) {
	for _, v := range prototest.Names(t) {
		if key, err := proto.KeyFor(v.Name); key != v.Key || (err != nil) != (v.Key == "") {
			t.Errorf("%s: got %q, %v; want %q", v.About, key, err, v.Key)
		}
	}
}

// JSON can't hold these, so the vectors lack them.
func TestANameThatIsNotUTF8IsRefused(t *testing.T) {
	for _, name := range []string{"\xff", "a b\xc3", "\xed\xa0\x80", strings.Repeat("k", 200) + "\x80"} {
		if key, err := proto.KeyFor(name); err == nil {
			t.Errorf("%q maps to %q", name, key)
		}
	}
}

func TestANameThatIsAKeyCostsNoAllocation(t *testing.T) {
	name := strings.Repeat("k", proto.KeyMaxBytes)
	if n := testing.AllocsPerRun(10, func() { _, _ = proto.KeyFor(name) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

// Every name maps to a valid key, which maps to itself.
func FuzzKeyFor(f *testing.F) {
	f.Add("customer:Ada Lovelace")
	f.Add(strings.Repeat("題", 43))
	f.Fuzz(func(t *testing.T, name string) {
		key, err := proto.KeyFor(name)
		if isName := name != "" && len(name) <= proto.NameMaxBytes && utf8.ValidString(name); isName != (err == nil) {
			t.Fatalf("got %q, %v", key, err)
		}
		if again, _ := proto.KeyFor(key); err == nil && (again != key || !proto.ValidKey([]byte(key))) {
			t.Fatalf("%q maps to %q", key, again)
		}
	})
}
