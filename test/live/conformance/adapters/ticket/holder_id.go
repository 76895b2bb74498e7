package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"

	"ticketing/test/live/conformance/internal/adapter"
)

func hasHolderID(line adapter.Command) bool { return strings.HasSuffix(line.Do, "_as") }

// startWithHolderID starts `ticket acquire`, `ticket renew` or `ticket release`.
func startWithHolderID(ticket string, line adapter.Command, names namesByKey) *call {
	verb := strings.TrimSuffix(line.Do, "_as")
	args := []string{verb, names.argument(), "--json", "--holder-id=" + line.HolderID}
	if verb == "acquire" {
		args = append(args, lockFlags(line)...)
	} else if line.LeaseMS > 0 {
		args = append(args, fmt.Sprintf("--lease=%dms", line.LeaseMS))
	}
	var printed bytes.Buffer
	process := exec.Command(ticket, args...)
	process.Stdout = &printed
	return start(process, line.Call, func(code int, lastLine string) adapter.Fields {
		end := describe(code, lastLine)
		switch {
		case code == 0:
			addResult(end, printed.Bytes(), names)
		case strings.Contains(lastLine, "permission denied"): // a renewal then has the exit code of "not held"
			end["errors"] = []string{"other"}
		case code == exitNotHeld && verb == "renew", code == exitNotAcquired && strings.Contains(lastLine, "lock lost"):
			end["errors"] = []string{"lost"}
		case code == exitNotAcquired && strings.Contains(lastLine, `"reason":"held"`):
			end["errors"] = []string{"held"}
		}
		return end
	})
}

// addResult adds what ticket has printed to the event "ended".
func addResult(end adapter.Fields, printed []byte, names namesByKey) {
	var result struct {
		Token        string
		Keys         []string
		Place        *int
		LeaseS       float64 `json:"lease_s"`
		EnteredAgain bool    `json:"entered_again"`
		Released     *bool
	}
	adapter.Must(json.Unmarshal(printed, &result))
	if result.Released != nil {
		end["released"] = *result.Released
		return
	}
	end["receipt"] = adapter.Fields{
		"token": result.Token, "keys": result.Keys, "names": names.of(result.Keys), "place": result.Place,
		"remaining_ms": result.LeaseS * 1000, "entered_again": result.EnteredAgain,
	}
}
