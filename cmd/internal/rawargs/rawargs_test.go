package rawargs

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
)

type key string

type flags struct {
	Text     string `short:"t"`
	Named    key
	Optional *string
	File     string `type:"path"`
	Dir      string `type:"path" default:"./data"`
	List     []string
	Words    []string `sep:" "`
	Numbers  []int
	Count    int
	Code     *uint8
	Key      key      `arg:"" optional:""`
	Command  []string `arg:"" optional:"" passthrough:""`
}

func parse(args []string, options ...kong.Option) (f flags, err error) {
	_, err = kong.Must(&f, append(options, kong.DefaultEnvars("RAWARGS"))...).Parse(args)
	return f, err
}

func TestNumbersAreDecimal(t *testing.T) {
	t.Setenv("RAWARGS_CODE", "0100")
	f, err := parse([]string{"--count=-010", "--numbers=08,011"}, Option())
	if err != nil || f.Count != -10 || *f.Code != 100 || !reflect.DeepEqual(f.Numbers, []int{8, 11}) {
		t.Errorf("got %+v, %v", f, err)
	}
	for _, arg := range []string{"--count=0x10", "--count=0o10", "--count=1_0", "--count=", "--numbers=x", "--code=256", "--code=-1", "--numbers=1,0b1"} {
		if _, err := parse([]string{arg}, Option()); err == nil || !strings.Contains(err.Error(), "decimal") {
			t.Errorf("%s: %v", arg, err)
		}
	}
}

// notUTF8 has Latin-1, a truncated character, an overlong one and a surrogate.
var notUTF8 = []string{"caf\xe9", "\xe2\x82", "\xc0\xaf", "\xed\xa0\x80"}

func TestTextArrivesUnchanged(t *testing.T) {
	var everyByte []byte
	for b := range byte(255) {
		everyByte = append(everyByte, b+1)
	}
	for _, text := range append([]string{string(everyByte), "é\ufffd\u2028", `a\,b ${x} \u00e9`, ""}, notUTF8...) {
		path := "/" + text
		want := flags{Text: text, Named: key(text), Optional: &text, File: path, Dir: path, Key: key(text), Command: []string{text, text}}
		values := map[string]string{"text": text, "named": text, "optional": text, "file": path, "dir": path}
		for _, form := range []string{"one word", "two words", "environment"} {
			t.Run(form, func(t *testing.T) {
				var args []string
				for name, value := range values {
					args = append(args, set(t, form, name, value)...)
				}
				got, err := parse(append(args, text, text, text), Option())
				if err != nil || !reflect.DeepEqual(got, want) {
					t.Errorf("%q arrived as %#v, error %v", text, got, err)
				}
			})
		}
	}
}

// set gives a flag its value in one of three forms, and returns the arguments.
func set(t *testing.T, form, name, value string) []string {
	switch form {
	case "one word":
		return []string{"--" + name + "=" + value}
	case "two words":
		return []string{"--" + name, value}
	}
	t.Setenv("RAWARGS_"+strings.ToUpper(name), value)
	return nil
}

func TestListFlagsMustBeUTF8(t *testing.T) {
	for _, text := range notUTF8 {
		for _, form := range []string{"one word", "two words", "environment"} {
			t.Run(form, func(t *testing.T) {
				got, err := parse(set(t, form, "list", "a,"+text), Option())
				if err == nil || !strings.Contains(err.Error(), "not valid UTF-8") {
					t.Errorf("%q arrived as %q, error %v", text, got.List, err)
				}
			})
		}
	}
}

func TestUTF8IsParsedAsByKong(t *testing.T) {
	for _, line := range []string{
		"", "--text", "--text --file=x", "--text=-x", "-té", "--optional=", "--file", "--file=", "--file=-",
		"--file=~/x", "--file=a/../b", "--dir=", "--dir=x", "--list", "--list=", "--list --text=x",
		`--list=a,b\,c,,é --list=d`, "--words=a,b", "--numbers=1,2", "k -- a,b --text=x -- -t",
	} {
		want, wantErr := parse(strings.Fields(line))
		got, err := parse(strings.Fields(line), Option())
		if !reflect.DeepEqual(got, want) || fmt.Sprint(err) != fmt.Sprint(wantErr) {
			t.Errorf("%s:\ngot  %#v, error %v\nwant %#v, error %v", line, got, err, want, wantErr)
		}
	}
}

func TestEveryProgramUsesTheOption(t *testing.T) {
	programs, err := filepath.Glob("../../*/*.go")
	if err != nil || len(programs) == 0 {
		t.Fatalf("found no programs, error %v", err)
	}
	for _, file := range programs {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.HasSuffix(file, "_test.go") && bytes.Contains(source, []byte("kong.Must(")) && !bytes.Contains(source, []byte("rawargs.Option()")) {
			t.Errorf("%s: pass rawargs.Option() to kong", file)
		}
	}
}
