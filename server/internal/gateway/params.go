package gateway

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"ticketing/client"
	"ticketing/internal/timetext"
	"ticketing/proto"
)

// listParameter is the only one with several values. They may come as a JSON array, in repeated
// parameters, or separated by commas.
const listParameter = "abandoned"

// keyParameters say which lock a call is about. It must have exactly one of them.
var keyParameters = []string{"key", "name"}

// params are the validated parameters of a call.
type params struct {
	key, note   string
	token       uint64
	wait, lease time.Duration
	limit       int // 0: not given
	shared      bool
	after       time.Duration // 0: release at once
	id          CallID
	abandoned   []CallID // nil: not given
}

func (rt *route) parse(r *http.Request) (params, error) {
	p := params{lease: client.DefaultLease}
	values, err := readValues(r)
	if err != nil {
		return p, err
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if !slices.Contains(keyParameters, name) && !slices.Contains(rt.required, name) && !slices.Contains(rt.optional, name) {
			valid := slices.Concat(keyParameters, rt.required, rt.optional)
			return p, badRequest.errorf("unknown parameter %.40q: expected a form or a JSON object with %s", name, strings.Join(valid, ", "))
		}
		if name == listParameter {
			values.Set(name, strings.Join(values[name], ","))
		}
		if len(values[name]) > 1 {
			return p, badRequest.errorf("parameter %s is given more than once", name)
		}
		if expected, ok := p.set(name, values.Get(name)); !ok {
			return p, badRequest.errorf("%s %.40q: expected %s", name, values.Get(name), expected)
		}
	}
	switch {
	case p.key == "":
		return p, badRequest.errorf("missing required parameter: key or name")
	case values.Has("key") && values.Has("name"):
		return p, badRequest.errorf("key and name are mutually exclusive")
	}
	for _, name := range rt.required {
		if !values.Has(name) {
			return p, badRequest.errorf("missing required parameter: %s", name)
		}
	}
	if p.shared && p.limit != 0 {
		return p, badRequest.errorf("limit and shared are mutually exclusive")
	}
	if slices.Contains(p.abandoned, p.id) { // the caller would release the lock that it is about to use
		return p, badRequest.errorf("call_id is among the abandoned IDs: every call needs a new one")
	}
	return p, nil
}

var (
	keyForm     = fmt.Sprintf("1 to %d bytes of UTF-8 without spaces or line breaks; for any other text, use name", proto.KeyMaxBytes)
	limitForm   = fmt.Sprintf("a whole number from 1 to %d; for no limit, use shared=true", proto.HoldersMax)
	callIDsForm = fmt.Sprintf("up to %d call IDs, each of %s", abandonedMax, callIDForm)
)

// set reports whether value is valid, and if not, what was expected.
func (p *params) set(name, value string) (expected string, ok bool) {
	var err error
	switch name {
	case "key":
		p.key = value
		return keyForm, proto.ValidKey([]byte(value))
	case "name":
		p.key, err = proto.KeyFor(value)
		return "UTF-8 that is not empty", err == nil
	case "token":
		// With an exponent, it has been a float and may have been rounded to another holder's token.
		p.token, err = strconv.ParseUint(value, 10, 64)
		return "the token that /acquire returned, digit for digit", err == nil
	case "wait":
		return setDuration(&p.wait, value, 0)
	case "lease":
		return setDuration(&p.lease, value, client.MinLease)
	case "limit":
		n, err := strconv.ParseFloat(value, 64) // JSON has no integers, so 10 may arrive as 10.0 or 1e1
		p.limit = int(n)
		return limitForm, err == nil && n >= 1 && n <= proto.HoldersMax && n == float64(p.limit)
	case "shared":
		p.shared, err = strconv.ParseBool(value)
		return "true or false", err == nil
	case "note":
		p.note = value
	case "after":
		return setDuration(&p.after, value, 0)
	case "call_id":
		p.id, ok = parseCallID(value)
		return callIDForm, ok
	case listParameter:
		p.abandoned, ok = parseCallIDs(value)
		return callIDsForm, ok
	}
	return "", true
}

func setDuration(d *time.Duration, value string, least time.Duration) (expected string, ok bool) {
	if *d, ok = timetext.Parse(value); ok && *d >= least && *d <= client.MaxLease {
		return "", true
	}
	return fmt.Sprintf("seconds or a duration such as 500ms or 5m, from %v to 49 days", least), false
}
