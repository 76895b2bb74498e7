package wire3_test

import (
	"encoding/hex"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"ticketing/proto/wire3"
)

// People write clients from docs/reference/WIRE3.md, so it is checked against the code.

func readPage(t *testing.T) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/reference/WIRE3.md")
	if err != nil {
		t.Fatal(err)
	}
	return string(page)
}

func TestConversationOnThePageIsWhatItSays(t *testing.T) {
	exchanges, err := os.ReadFile("../../docs/examples/exchanges.txt")
	if err != nil {
		t.Fatal(err)
	}
	line := regexp.MustCompile(`(?m)^([cs])  ([0-9a-f ]+?)      (.+)$`)
	lines := line.FindAllStringSubmatch(string(exchanges), -1)
	if len(lines) != 12 {
		t.Fatalf("%d lines found", len(lines))
	}
	for _, l := range lines {
		wire, err := hex.DecodeString(strings.ReplaceAll(l[2], " ", ""))
		if err != nil {
			t.Fatalf("%s: %v", l[0], err)
		}
		describe := describeReply
		if l[1] == "c" {
			describe = describeRequest
		}
		if n, got := describe(wire); n != len(wire) || got != l[3] {
			t.Errorf("%s\nreads %q, %d of %d bytes", l[0], got, n, len(wire))
		}
	}
}

func describeRequest(wire []byte) (n int, text string) {
	var r wire3.Request
	n, code, ok := wire3.ParseRequest(wire, &r)
	if code != 0 || !ok {
		return n, fmt.Sprint("code ", code, ", ok ", ok)
	}
	text = map[wire3.Op]string{'A': "acquire", 'R': "release", 'S': "acquire a set", 'G': "release a set"}[r.Op]
	text += fmt.Sprint(" id ", r.ID)
	if r.Token != 0 {
		text += fmt.Sprint(" token ", r.Token)
	} else {
		text += fmt.Sprint(" wait ", r.Wait, " lease ", r.Lease)
	}
	for _, key := range r.Keys {
		text += " " + string(key)
	}
	return n, text
}

var replyNames = map[byte]string{
	'A': "acquired", 'S': "acquired a set", 'R': "released", 'G': "released a set", 'N': "not held", 'T': "timed out",
	'B': "busy", 'M': "moved", 'I': "indeterminate", 'E': "error", 'L': "leader",
}

func describeReply(wire []byte) (n int, text string) {
	var r wire3.Reply
	n, ok := wire3.ParseReply(wire, &r)
	if !ok {
		return n, "not a reply"
	}
	text = replyNames[r.Op]
	if r.ID != 0 {
		text += fmt.Sprint(" id ", r.ID)
	}
	if r.Token != 0 {
		text += fmt.Sprint(" token ", r.Token)
	}
	if r.Code != 0 {
		text += fmt.Sprint(" code ", r.Code)
	}
	if r.Op == 'M' || r.Op == 'L' {
		text += fmt.Sprint(" slot ", r.Slot)
	}
	return n, text
}

// The tables of frames on the page have the lengths of the code.
func TestTablesOfFramesOnThePage(t *testing.T) {
	_, section, _ := strings.Cut(readPage(t), "## Frames")
	section, _, _ = strings.Cut(section, "| Code |")
	rows := regexp.MustCompile("(?m)^\\| ((?:`.` ?)+) \\|(.*?)\\|").FindAllStringSubmatch(section, -1)
	seen := 0
	for i, row := range rows {
		shapes := replyShapes
		if i < len(requestShapes) {
			shapes = requestShapes
		}
		got := strings.Count(row[2], "u8") + 8*strings.Count(row[2], "u64")
		for _, op := range strings.Fields(row[1]) {
			if want := shapes[op[1]].fixed; got != want {
				t.Errorf("%s has %d fixed bytes, on the page %d", op, want, got)
			}
			seen++
		}
	}
	if seen != len(requestShapes)+len(replyShapes) {
		t.Errorf("%d opcodes on the page, %d in the code", seen, len(requestShapes)+len(replyShapes))
	}
}

func TestThePageNamesEveryCode(t *testing.T) {
	page := readPage(t)
	for _, code := range codes {
		if !strings.Contains(page, fmt.Sprintf("\n| %d | ", code)) {
			t.Errorf("nothing about code %d", code)
		}
	}
}
