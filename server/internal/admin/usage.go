package admin

import (
	"bufio"
	"bytes"
	"context"
	"regexp"

	"ticketing/internal/api"
)

// MaySeeName reports whether the caller may learn what a name uses, and from which hosts. One that may
// read all keys sees all holders anyway.
func (q *Query) MaySeeName(name string) bool { return q.MayRead("") || name == q.Caller.Name }

func (h *handler) usage(ctx context.Context, q Query) (api.Usage, error) {
	return inTurn(ctx, h.lookups, q, h.source.Usage)
}

func usageRows(u api.Usage) int { return len(u.Names) + len(u.Hosts) }

// writeUsage is like writeStory.
func writeUsage(out *bufio.Writer, u api.Usage) {
	frame := u
	frame.Names, frame.Hosts = []api.UsageRow{}, []api.UsageRow{}
	around := bytes.SplitN(indentedJSON(frame, ""), []byte("[]"), 3)
	_, _ = out.Write(around[0])
	writeRows(out, u.Names, jsonIndent)
	_, _ = out.Write(around[1])
	writeRows(out, u.Hosts, jsonIndent)
	_, _ = out.Write(around[2])
}

var sampleByName = regexp.MustCompile(`(?m)^ticketd_\w+\{(?:[^}]*,)?name="([^"]*)".*\n`)

// withoutOtherNames takes the samples of the names that who may not see out of a page of metrics.
func withoutOtherNames(page []byte, who caller) []byte {
	q := Query{Caller: who.identity()}
	if q.MayRead("") {
		return page
	}
	return sampleByName.ReplaceAllFunc(page, func(sample []byte) []byte {
		if q.MaySeeName(string(sampleByName.FindSubmatch(sample)[1])) {
			return sample
		}
		return nil
	})
}
