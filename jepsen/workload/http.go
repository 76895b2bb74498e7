package workload

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"

	"ticketing/jepsen/record"
	"ticketing/test/model/history"
)

// HTTP names the workload that calls the HTTP API. It requires Options.DialHTTP.
const HTTP = "http"

// overHTTP holds a key briefly. Each call goes to a random node, and some turns use the
// client's connection instead, so that HTTP callers compete with the other protocols.
func overHTTP(c *client, keys *keyring) error {
	ask := c.ask
	if !c.percent(httpRawPercent) {
		ask = c.askHTTP
	}
	key := keys.pick(c.rand, 3)
	got, err := ask(c.acquiring(key, c.seconds(httpWait), c.seconds(httpLease)))
	if err != nil {
		return err
	}
	if got.Outcome == history.Granted && !c.percent(httpForgetPercent) {
		if err := holdOverHTTP(c, key, got.Token); err != nil { // also a grant of another protocol
			return err
		}
	}
	return c.pause(httpThink)
}

func holdOverHTTP(c *client, key string, token uint64) error {
	if err := c.pause(httpHold); err != nil {
		return err
	}
	if c.percent(httpRenewPercent) {
		if _, err := c.askHTTP(history.Op{Kind: history.Keep, Key: key, Token: token, Lease: c.allowed(c.seconds(httpLease))}); err != nil {
			return err
		}
	}
	if c.percent(laterPercent) {
		return releaseLater(c, c.askHTTP, key, token)
	}
	_, err := c.askHTTP(releasing(key, token))
	if err == nil && c.percent(httpTwicePercent) {
		_, err = c.askHTTP(releasing(key, token))
	}
	return err
}

// askHTTP makes one call, to a node that has just shown that it serves. Without that probe an
// outage would leave so many unknown outcomes on a key that the search could not finish.
func (c *client) askHTTP(o history.Op) (history.Op, error) {
	for c.awaitReachable(c.pool.stopping.Done()) && c.pool.stopping.Err() == nil {
		node := 1 + c.rand.IntN(c.pool.cluster.Size())
		if c.served[node] {
			return c.callHTTP(node, o)
		}
		if _, err := c.callHTTP(node, releasing(c.probes.take(0, 1), noToken)); err != nil {
			_ = c.pause(afterTrouble)
		}
	}
	return o, errStopping
}

// callHTTP makes a call and records it. No two calls share a connection in the history,
// because the API promises no order among them.
func (c *client) callHTTP(node int, o history.Op) (history.Op, error) {
	if o.Kind == history.Acquire { // the node sends an extended acquire
		o.Owner, o.Request, o.Early = 0, c.requestNumber(), int64(httpEarly)
	}
	if c.httpNumber == 0 {
		c.httpNumber = int(c.pool.numbers.Add(1))
	}
	o.Client, o.Conn, o.Call = c.httpNumber, int(c.pool.conns.Add(1)), c.pool.now()
	op := record.Op{Op: o, Workload: c.name, Node: node, HTTP: true}
	place := c.pool.recorder.asked(op)
	c.exchange(&op)
	op.Return = c.pool.now()
	c.pool.recorder.settled(place, op)
	if op.Outcome != history.Unknown && op.Outcome != history.Moved {
		c.served[node] = true
		return op.Op, nil
	}
	clear(c.served)
	c.pool.troubled.Add(1)
	if op.Outcome == history.Moved {
		return op.Op, errMoved
	}
	if op.Kind == history.Acquire {
		c.noteHiddenRequests(op)
	}
	c.httpNumber = 0
	return op.Op, errUnknown
}

// noteHiddenRequests records what the node may do about an acquire whose caller got no
// answer: try again, and take the acquire back.
func (c *client) noteHiddenRequests(acquire record.Op) {
	again, withdrawal := acquire, acquire
	again.Try = 1
	withdrawal.Op = history.Op{Kind: history.Withdraw, Key: acquire.Key, Request: acquire.Request, Call: acquire.Call, Return: acquire.Return}
	for _, op := range []record.Op{again, withdrawal} {
		op.Client, op.Conn = int(c.pool.numbers.Add(1)), int(c.pool.conns.Add(1))
		c.pool.recorder.asked(op)
	}
}

// exchange fills in the outcome of op, if it learns it.
func (c *client) exchange(op *record.Op) {
	patience := op.WaitTime() + c.within(answerTime)
	if op.Lease != 0 {
		// The node repeats requests by itself. Within one lease, no try can have held the key
		// and lost it again, so only an answer in that time tells the whole story.
		patience = min(patience, op.LeaseTime()*9/10)
	}
	ctx, cancel := context.WithTimeout(c.pool.over, patience)
	defer cancel()
	nc, err := c.pool.dialHTTP(ctx, op.Node)
	if err != nil {
		op.Outcome, op.Rejection = history.Moved, "unreachable"
		return
	}
	defer nc.Close()
	c.hangUp.Store(&cancel)
	defer c.hangUp.Store(nil)
	context.AfterFunc(ctx, func() { nc.Close() })
	status, body, err := post(nc, c.pool.secret, op)
	if err == nil && !interpret(op, status, body) {
		c.pool.recorder.noteUnexpected(fmt.Sprintf("[%.6fs] client %d, connection %d, node %d: HTTP status %d for %s: %s",
			float64(c.pool.now())/1e9, c.place, op.Conn, op.Node, status, op.Kind, body))
	}
}

var routes = map[history.Kind]string{history.Acquire: "/acquire", history.Keep: "/renew", history.Release: "/release"}

func post(nc net.Conn, secret []byte, op *record.Op) (status int, body []byte, err error) {
	form := url.Values{"key": {op.Key}}
	for name, value := range map[string]uint64{"token": op.Token, "wait": uint64(op.Wait), "lease": uint64(op.Lease)} {
		if value != 0 {
			form.Set(name, fmt.Sprint(value))
		}
	}
	if op.DelayMillis != 0 {
		form.Set("after", fmt.Sprint(op.DelayMillis, "ms"))
	}
	request, err := http.NewRequest(http.MethodPost, "http://"+nc.RemoteAddr().String()+routes[op.Kind], strings.NewReader(form.Encode()))
	if err != nil {
		return 0, nil, err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if secret != nil {
		request.Header.Set("Authorization", "Bearer "+string(secret))
	}
	if err := request.Write(nc); err != nil {
		return 0, nil, err
	}
	response, err := http.ReadResponse(bufio.NewReader(nc), request)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	body, err = io.ReadAll(response.Body)
	return response.StatusCode, body, err
}

// interpret turns a response into the outcome of op. It returns false for one that no node may send.
func interpret(op *record.Op, status int, body []byte) bool {
	var answer struct {
		Key, Error  string
		Token       uint64 `json:",string"`
		Unconfirmed bool
	}
	acquire := op.Kind == history.Acquire
	switch {
	case json.Unmarshal(body, &answer) != nil:
		return false
	case status == http.StatusServiceUnavailable:
		op.Rejection = answer.Error
	case status == http.StatusTooManyRequests && acquire:
		op.Outcome = history.Busy
	case status == http.StatusConflict && acquire && answer.Error == "held":
		op.Outcome = history.TimedOut
	case status == http.StatusConflict && !acquire && answer.Error == "not_held":
		op.Outcome = history.NotHeld
	case status != http.StatusOK || answer.Key != op.Key:
		return false
	case acquire && answer.Token != 0:
		op.Outcome, op.Token = history.Granted, answer.Token
	case op.Kind == history.Keep && answer.Token == op.Token:
		op.Outcome = history.Kept
	case op.Kind != history.Release:
		return false
	case answer.Unconfirmed:
		op.Indeterminate = true
	default:
		op.Outcome = history.Released
	}
	return true
}
