//go:build compat

package compat

import (
	"encoding/binary"
	"fmt"
	"strings"

	"ticketing/client"
)

var rules6Stores = recordedStores{release180, "store-rules6", fillRules6Table, observeRules5Table}

// fillRules6Table adds a waiter that has passed another by its stamp, and one that its holder ID has ended. After a
// start, a server keeps both only for seconds, so a test cannot count on seeing them. Instead, the log goes on with
// requests whose outcome depends on them, and a server that misreads either ends up with other holders.
func fillRules6Table(d *deployment, c *client.Client, part string) {
	queueJobs(d, part)
	if part == "log" {
		for _, part := range storeParts {
			retryJobs(d, part)
		}
	}
	fillRules5Table(d, c, part)
}

// The numbers of those requests, above that of their part in requestNumbers.
const (
	firstJob = 400 + 10*iota
	laterJob
	earlierJob
	blockingJob
	endedJob
	endingCall
)

func queueJobs(d *deployment, part string) {
	number := requestNumbers[part]
	board, rig := part+"/board", part+"/rig"
	c := connect2(d.t, d.leader().Addr, "")
	c.mustGet("G", acquireForJob2(number+firstJob, 0, 1, "first", board))
	c.send(stampedAcquire2(number+laterJob, 0, 0, board))
	c.send(stampedAcquire2(number+earlierJob, 0, 1, board))

	blocker := c.mustGet("G", acquireForJob2(number+blockingJob, 0, 1, "", rig))
	c.send(acquireForJob2(number+endedJob, hourMillis, 1, "ended", rig))
	c.exchange(findByHolder2(number+endingCall, "ended", rig), 2)
	c.mustGet("R", release2(blocker, rig))
}

// retryJobs leaves the board to the earlier job, although its retry comes last and has no stamp. The rig stays free.
func retryJobs(d *deployment, part string) {
	number := requestNumbers[part]
	board, rig := part+"/board", part+"/rig"
	c := connect2(d.t, d.leader().Addr, "")
	c.mustGet("H", acquireForJob2(number+endedJob, hourMillis, 1, "ended", rig))

	c.send(stampedAcquire2(number+laterJob, 1, 0, board))
	c.send(stampedAcquire2(number+earlierJob, 1, 0, board))
	first := c.mustGet("G", findByHolder2(number+endingCall, "first", board))
	if replies := c.exchange(release2(first, board), 2); !strings.Contains(replies, fmt.Sprintf("%x", u64(number+earlierJob))) {
		d.t.Fatalf("%s does not go to the earlier job: %s", board, replies)
	}
}

// mustGet sends a request whose answer must have the given opcode, and returns that answer's first field.
func (w *wire) mustGet(opcode, request string) uint64 {
	w.send(request)
	fields, ok := strings.CutPrefix(w.readFrame(w), opcode)
	if !ok {
		w.t.Fatalf("%q gets %q, want %s", request, fields, opcode)
	}
	return binary.BigEndian.Uint64([]byte(fields))
}
