package main

import (
	"reflect"
	"testing"

	"github.com/alecthomas/kong"

	"ticketing/server"
)

// A server from servertest must behave like one that was started without flags.
func TestTheFlagsHaveTheDefaultsOfPackageServer(t *testing.T) {
	var flags struct {
		Serve serveFlags `cmd:""`
	}
	if _, err := kong.Must(&flags).Parse([]string{"serve"}); err != nil {
		t.Fatal(err)
	}
	want := server.DefaultConfig()
	want.DataDir, want.Clock = flags.Serve.DataDir, nil // functions are never equal
	got := want
	flags.Serve.copySettings(&got)
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestWhoeverSetsTheNumberOfLoopsGetsAllOfThem(t *testing.T) {
	cfg := server.DefaultConfig()
	var flags serveFlags
	flags.IOLoops = cfg.IOLoops
	flags.copySettings(&cfg)
	if !cfg.UseAllLoops {
		t.Error("few connections would share few loops")
	}
}
