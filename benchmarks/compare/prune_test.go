package main

import (
	"reflect"
	"slices"
	"testing"
)

func TestPruningKeepsWhatThePagesShow(t *testing.T) {
	all := sample()
	slowerRedis := all[5]
	slowerRedis.Variant, slowerRedis.PairsPerSec = "slower", 1
	all = append(all, slowerRedis)
	// The later comparison has replaced the first one's lone caller. Its separate clients have no rival.
	want := slices.DeleteFunc(slices.Clone(all), func(r record) bool {
		return r.Commit == "abc" && r.Load == goAlone.name || r.Commit == "def" && r.Load == goSeparate.name
	})
	if got, err := all.shown(); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, error %v", got, err)
	}
}
