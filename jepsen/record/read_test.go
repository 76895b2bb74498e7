package record_test

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"ticketing/jepsen/record"
	"ticketing/test/model/history"
)

func TestARunComesBackAsItWasWritten(t *testing.T) {
	whole := &record.Run{
		Seed: 1<<64 - 1, Nodes: 3, End: 9, LeftOut: map[string]string{"wipe": "no room"},
		Ops:      []record.Op{{Wire: 3, Op: history.Op{Kind: history.Acquire, Set: []string{"a", "b"}, Lease: 1, Token: 1<<64 - 1, Outcome: history.Granted}}},
		Facts:    []record.Fact{{At: 1, Key: "k\n\"<é", Kind: record.FactRead, Token: 1 << 63, Value: -3}},
		Logs:     []record.LogLine{{At: -5, Node: 2, Text: "ready"}},
		Events:   []record.Event{{Until: 4, Kind: "kill", Nodes: []int{3}}, {From: 5, Until: 9, Kind: record.CalmKind}},
		Verdicts: []record.Verdict{{Check: "tokens", Result: record.OK}},
	}
	extended := &record.Run{End: 9, Ops: []record.Op{
		{Op: history.Op{Kind: history.Acquire, Key: "k", LeaseMillis: 50, Request: 8, Try: 1, Limit: 2, Place: new(0), Token: 1, Outcome: history.Granted}},
		{Op: history.Op{Kind: history.Withdraw, Key: "k", Request: 8, Outcome: history.Withdrawn}},
		{Op: history.Op{Kind: history.Acquire, Set: []string{"a", "b"}, LeaseMillis: 50, Request: 9, Take: 1, Holder: "job", Outcome: history.Superseded}},
		{Op: history.Op{Kind: history.AskTime, Outcome: history.ToldTime, Stamp: 1 << 60}},
		{Op: history.Op{Kind: history.Acquire, Key: "a", LeaseMillis: 50, Request: 10, Take: 1, Stamp: 1 << 60}},
		{Op: history.Op{
			Kind: history.FindByID, Key: "a", Holder: "job", SecretName: "team",
			Outcome: history.Found, Token: 2, Got: []string{"a"}, RemainingMillis: 40, Place: new(1), Pinned: true,
		}},
	}}
	for _, run := range []*record.Run{whole, extended, {}} {
		dir := t.TempDir()
		if err := record.Write(dir, run); err != nil {
			t.Fatal(err)
		}
		if got, err := record.Read(dir); !reflect.DeepEqual(got, run) {
			t.Errorf("wrote\n%+v\nread\n%+v, %v", run, got, err)
		}
	}
}

const grant = `{"client":1,"conn":1,"kind":"acquire","key":"k","lease":5,"call":10,"return":20,"outcome":"A","token":"7"}`

func wantRejected(t *testing.T, file, text, line, want string) {
	t.Helper()
	dir, files := t.TempDir(), map[string]string{"ops.jsonl": grant}
	files[file] = text
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := record.Read(dir); err == nil || !strings.Contains(err.Error(), file+":"+line) || !strings.Contains(err.Error(), want) {
		t.Errorf("%s\ngot %v, want %s", text, err, want)
	}
}

func TestMalformedRequests(t *testing.T) {
	for _, c := range [][3]string{
		{`"outcome"`, `"result"`, `unknown object member name "result"`},
		{`"outcome"`, `"Outcome"`, `unknown object member name "Outcome"`},
		{`"call":10`, `"call":10,"call":11`, `duplicate object member name "call"`},
		{`"call":10,`, ``, `field "call" is missing`},
		{`10`, `null`, `"/call": must not be null`},
		{`10`, `1.5`, `1.5 into Go int64 within "/call"`},
		{`10`, `30`, `"return" is before "call"`},
		{`10`, `-1`, `"call" is -1`},
		{`20`, `1700000000000000000`, `"return" is 17`},
		{`"7"`, `7`, `"/token": write it as a string`},
		{`"A"`, `"T"`, `"token" is required`},
		{`,"token":"7"`, ``, `"token" is required`},
		{`"A"`, `"R"`, `"outcome" is "R"`},
		{`acquire`, `lock`, `"kind" is "lock"`},
		{`"lease":5,`, ``, `"lease" is required`},
		{`:5`, `:5,"lease_ms":50`, `"wait_ms" and`},
		{`:5`, `:5,"limit":2`, `"try" and "limit"`},
		{`:5`, `:5,"request":"1","limit":-2`, `"limit" must`},
		{`:5`, `:5,"place":-1`, `"place"`},
		{grant, `{"client":1,"conn":1,"kind":"withdraw","key":"k","call":1,"return":2}`, `"request" is required`},
		{`:5`, `:5,"take":1`, `"take" is only allowed`},
		{`:5`, `:5,"request":"1","take":2`, `"take" must be`},
		{`"key":"k"`, `"set":["a","b"],"request":"1","take":1,"limit":2`, `"limit" must be 1`},
		{`:5`, `:5,"holder":"job"`, `"holder" is required`},
		{grant, `{"client":1,"conn":1,"kind":"ask-time","key":"k","call":1,"return":2}`, `"key" and "set" are not allowed`},
		{grant, `{"client":1,"conn":1,"kind":"ask-time","call":1,"return":2,"outcome":"C"}`, `"stamp" is required`},
		{grant, `{"client":1,"conn":1,"kind":"find-by-id","key":"k","call":1,"return":2}`, `"holder" is required`},
		{`:5`, `:5,"secret_name":"team"`, `"secret_name"`},
		{`"A","token":"7"`, `"conflict"`, `"outcome" is "conflict", which requires`},
		{`:5`, `:5,"request":"1","take":1`, `"got" is required`},
		{`:5`, `:5,"pinned":true`, `"got", "remaining_ms" and "pinned"`},
		{`:5`, `:65536`, `"/lease": value out of range`},
		{`:1`, `:-1`, `"client"`},
		{`"key":"k",`, ``, `exactly one of`},
		{`"key":"k"`, `"set":[]`, `"set" must`},
		{`"key":"k"`, `"set":["b","a"]`, `"set" must`},
		{`"key":"k"`, `"set":["a","a"]`, `"set" must`},
		{`"k"`, "\"\xff\"", `invalid UTF-8 within "/key"`},
		{`}`, ``, `unexpected EOF`},
		{`}`, `}{}`, `invalid character`},
		{grant, `null`, `must not be null`},
	} {
		wantRejected(t, "ops.jsonl", grant+"\n"+strings.Replace(grant, c[0], c[1], 1), "2: ", c[2])
	}
}

func TestMalformedOptionalFiles(t *testing.T) {
	const calm = `{"kind":"calm","from":1,"until":2}`
	for text, want := range map[string]string{
		`{"nodes":-1}`:                                             `"nodes"`,
		`{"started":"today"}`:                                      `"started"`,
		`{"verdicts":[{"result":"fine"}]}`:                         `"result"`,
		`{"events":[{"kind":"calm","to":1}]}`:                      `unknown object member name "to" within "/events/0"`,
		`{"events":[` + calm + `,` + calm + `]}`:                   `event 2: calm phases`,
		`{"events":[{"kind":"exit","from":1,"until":1}]}`:          `event 1: "nodes"`,
		`{"events":[{"kind":"x","from":1,"until":1,"nodes":[1]}]}`: `event 1: node 1`,
	} {
		wantRejected(t, "run.json", text, " ", want)
	}
	wantRejected(t, "facts.jsonl", `{"at":1,"client":1,"key":"k","kind":"write","token":"1","value":1}`, "1: ", `"kind"`)
	wantRejected(t, "logs.jsonl", `{"at":1,"node":0,"text":""}`, "1: ", "node 0")
}
