package main

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// Run shows the server's status, one line for each field.
func (f *statusFlags) Run(g *globals, out *output) error {
	if f.Ready {
		_, err := g.get("/readyz", nil)
		return err
	}
	body, err := g.get("/status", nil)
	if err != nil {
		return err
	}
	if out.json {
		return out.print("%s", body)
	}
	var t table
	if err := eachField(body, func(name string, value json.RawMessage) {
		text := oneLine(value)
		if name == "rules" {
			text = describeRules(value)
		}
		t.add(statusLook(name, text), name, text)
	}); err != nil {
		return fmt.Errorf("unexpected response from %s (is it ticketd?): %w", g.HTTP, err)
	}
	return t.write(out)
}

// statusLook shows the role in green if the server can serve, else in yellow.
func statusLook(name, value string) look {
	if name != "role" {
		return plain
	}
	switch value {
	case "single", "leader", "follower":
		return green
	}
	return yellow
}

// eachField goes through a JSON object in its own order, so that a newer
// server's fields are shown too.
func eachField(object []byte, f func(name string, value json.RawMessage)) error {
	d := json.NewDecoder(bytes.NewReader(object))
	if open, err := d.Token(); err != nil || open != json.Delim('{') {
		return fmt.Errorf("not a JSON object: %.100q", object)
	}
	for d.More() {
		name, err := d.Token()
		if err != nil {
			return err
		}
		var value json.RawMessage
		if err := d.Decode(&value); err != nil {
			return err
		}
		f(fmt.Sprint(name), value)
	}
	return nil
}

// oneLine is a value on one line, text without quotes.
func oneLine(value json.RawMessage) string {
	var text string
	if json.Unmarshal(value, &text) == nil {
		return text
	}
	var line bytes.Buffer
	if json.Compact(&line, value) != nil {
		return string(value)
	}
	return line.String()
}

// describeRules puts the state of an upgrade into words.
func describeRules(value json.RawMessage) string {
	var r struct {
		Active, Newest int
		WaitingFor     string `json:"waiting_for"`
	}
	switch {
	case json.Unmarshal(value, &r) != nil:
		return oneLine(value)
	case r.WaitingFor == "":
		return fmt.Sprintf("version %d", r.Active)
	}
	return fmt.Sprintf("version %d; the switch to version %d is waiting for %s", r.Active, r.Newest, r.WaitingFor)
}
