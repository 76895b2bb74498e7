package admin

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// parseQuery reads prefix, contains, waited (1: only keys that somebody waits
// for), limit, after (TOKEN:KEY) and held_for (30s, 5m, or plain seconds).
func parseQuery(v url.Values) (q Query, err error) {
	if err := known(v, "prefix", "contains", "waited", "limit", "held_for", "after"); err != nil {
		return Query{}, err
	}
	q = Query{Prefix: v.Get("prefix"), Contains: v.Get("contains")}
	if q.Limit, err = parseLimit(v.Get("limit"), locksDefault, locksMax); err != nil {
		return Query{}, err
	}
	switch s := v.Get("waited"); s {
	case "", "0":
	case "1":
		q.Waited = true
	default:
		return Query{}, fmt.Errorf("waited %q: expected 1 or 0", s)
	}
	if s := v.Get("held_for"); s != "" {
		d, err := parseSeconds(s)
		if err != nil {
			return Query{}, fmt.Errorf("held_for %q: expected seconds, or a duration such as 90s or 5m", s)
		}
		q.HeldFor = d
	}
	if s := v.Get("after"); s != "" {
		token, key, _ := strings.Cut(s, ":")
		if q.AfterToken, err = strconv.ParseUint(token, 10, 64); err != nil || key == "" {
			return Query{}, fmt.Errorf("after %q: expected TOKEN:KEY of the last lock listed", s)
		}
		q.AfterKey = key
	}
	return q, nil
}

// known wants no other parameters than these.
func known(v url.Values, names ...string) error {
	for name := range v {
		if !slices.Contains(names, name) {
			return fmt.Errorf("unknown parameter %q: valid parameters are %s", name, strings.Join(names, ", "))
		}
	}
	return nil
}

func parseLimit(s string, otherwise, most int) (int, error) {
	if s == "" {
		return otherwise, nil
	}
	n, err := strconv.Atoi(s)
	if err != nil || n < 1 || n > most {
		return 0, fmt.Errorf("limit %q: expected a number from 1 to %d", s, most)
	}
	return n, nil
}

// parseKey reads the key that a path is about.
func parseKey(v url.Values) (string, error) {
	if key := v.Get("key"); key != "" {
		return key, nil
	}
	return "", errors.New("missing required parameter: key")
}

func parseSeconds(s string) (time.Duration, error) {
	if n, err := strconv.ParseUint(s, 10, 32); err == nil {
		return time.Duration(n) * time.Second, nil
	}
	d, err := time.ParseDuration(s)
	if err == nil && d < 0 {
		err = fmt.Errorf("negative")
	}
	return d, err
}
