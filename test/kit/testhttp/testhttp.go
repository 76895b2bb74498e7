// Package testhttp is the HTTP client for tests that may talk to a released server. Other tests use package http.
//
// Up to release 1.5.0, the plain HTTP port takes a connection that is silent for its first second for a lock
// client, greets it and resets it. On a starved machine, a test can stand still for that long before it sends
// its request. The server has then read nothing, so it is safe to send the request again.
package testhttp

import (
	"errors"
	"net"
	"net/http"
	"strings"
	"syscall"
	"time"

	"ticketing/proto"
)

const (
	// silenceTimeout is how long the HTTP port waits for the first byte.
	silenceTimeout = time.Second
	attemptsMax    = 10
)

// Client stands in for http.DefaultClient.
var Client = &http.Client{Transport: Repeating(http.DefaultTransport)}

// Repeating returns a transport that repeats a request if it was sent too late. Other failures reach the test.
// Do not use it for a body of megabytes, whose write can fail after the server has acted on the headers.
func Repeating(base http.RoundTripper) http.RoundTripper { return repeating{base} }

type repeating struct{ base http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (r repeating) RoundTrip(request *http.Request) (*http.Response, error) {
	for attempt := 1; ; attempt++ {
		began := time.Now()
		response, err := r.base.RoundTrip(request)
		if err == nil || attempt == attemptsMax || !sentTooLate(err, time.Since(began)) {
			return response, err
		}
		if request = rewound(request); request == nil {
			return nil, err
		}
	}
}

// sentTooLate knows the errors that the greeting causes. Which one appears depends on where the client stood still.
func sentTooLate(err error, took time.Duration) bool {
	if strings.Contains(err.Error(), string(proto.HTTPPort)) {
		return true
	}
	if took < silenceTimeout {
		return false
	}
	if network, ok := errors.AsType[*net.OpError](err); ok {
		// A read can also fail after the server has carried out the request.
		return network.Op != "read" && (errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) || errors.Is(err, net.ErrClosed))
	}
	// Package http has no error value for bytes that arrive before any request.
	return strings.Contains(err.Error(), "readLoopPeekFailLocked")
}

// rewound returns the request with an unread body, or nil if its body can be read only once.
func rewound(request *http.Request) *http.Request {
	if request.Body == nil || request.Body == http.NoBody {
		return request
	}
	if request.GetBody == nil {
		return nil
	}
	body, err := request.GetBody()
	if err != nil {
		return nil
	}
	again := request.Clone(request.Context())
	again.Body = body
	return again
}
