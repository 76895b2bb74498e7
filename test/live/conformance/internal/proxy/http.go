package proxy

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strconv"
	"sync/atomic"
	"time"
)

// httpCall says which frames stand for a route's request, and for its answers 200 and 409.
type httpCall struct{ request, ok, conflict Kind }

var httpRoutes = map[string]httpCall{
	"/acquire": {Acquire, Granted, Refused},
	"/renew":   {Renew, Renewed, NotHeld},
	"/release": {Release, Released, NotHeld},
}

// httpCalls is the codec of the HTTP API. It expects one call at a time on a connection.
type httpCalls struct{ current atomic.Pointer[httpCall] }

func newHTTPCalls() *httpCalls {
	h := &httpCalls{}
	h.current.Store(&httpCall{Other, Other, Other})
	return h
}

func (h *httpCalls) readRequest(in *bufio.Reader) (Frame, error) {
	request, err := http.ReadRequest(in)
	if err != nil {
		return Frame{}, err
	}
	raw, err := httputil.DumpRequest(request, true)
	if err != nil {
		return Frame{}, err
	}
	call, known := httpRoutes[request.URL.Path]
	if !known {
		call = httpCall{Other, Other, Other}
	}
	h.current.Store(&call)
	f := frameOf(call.request, request.URL.Query(), request.Body, raw)
	if f.Delay > 0 {
		f.Kind = ReleaseLater
	}
	return f, nil
}

func (h *httpCalls) readReply(in *bufio.Reader) (Frame, error) {
	if _, err := in.Peek(1); err != nil {
		return Frame{}, err // ReadResponse would call an orderly close unexpected
	}
	response, err := http.ReadResponse(in, nil)
	if err != nil {
		return Frame{}, err
	}
	raw, err := httputil.DumpResponse(response, true)
	if err != nil {
		return Frame{}, err
	}
	call := h.current.Load()
	kinds := map[int]Kind{http.StatusOK: call.ok, http.StatusConflict: call.conflict}
	return frameOf(kindOf(kinds, response.StatusCode), url.Values{}, response.Body, raw), nil
}

// frameOf takes a frame's fields from the query and from the body, which is JSON or a form.
func frameOf(kind Kind, fields url.Values, body io.Reader, raw []byte) Frame {
	text, _ := io.ReadAll(body) // a copy in memory
	var object map[string]any
	decoder := json.NewDecoder(bytes.NewReader(text))
	if decoder.UseNumber(); decoder.Decode(&object) == nil {
		for name, value := range object {
			fields.Set(name, fmt.Sprint(value))
		}
	} else {
		form, _ := url.ParseQuery(string(text))
		for name := range form {
			fields.Set(name, form.Get(name))
		}
	}
	token, _ := strconv.ParseUint(fields.Get("token"), 10, 64)
	return Frame{
		Kind: kind, Text: fields.Get("key"), Token: token, bytes: raw,
		Wait: duration(fields.Get("wait")), Lease: duration(fields.Get("lease")), Delay: duration(fields.Get("after")),
	}
}

// duration reads a number of seconds, or a duration with units. Anything else counts as 0.
func duration(text string) time.Duration {
	if seconds, err := strconv.ParseFloat(text, 64); err == nil {
		return time.Duration(seconds * float64(time.Second))
	}
	d, _ := time.ParseDuration(text)
	return d
}
