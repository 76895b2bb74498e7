package exit

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"

	"ticketing/client"
	"ticketing/internal/api"
)

// The values of "reason" in an error printed with --json.
const (
	ReasonHeld        = "held"        // another client has the lock
	ReasonUnreachable = "unreachable" // no server decided the request, or the servers grant nothing yet
	ReasonRefused     = "refused"     // a server rejected the client, or cannot be trusted

	reasonSuperseded     = "superseded"      // another call with the holder ID has ended the wait
	reasonHolderConflict = "holder_conflict" // the holder ID has the keys in another way
	ReasonNoDevices      = "no_devices"      // too few devices of a pool are in and pass their check
)

// requestError is a failed request to a server.
type requestError struct {
	error
	reason string
}

func (e requestError) Unwrap() error { return e.error }

// WithReason makes err a failed request, for one of the reasons above.
func WithReason(err error, reason string) error { return requestError{err, reason} }

// ReasonOf returns "" unless err is a failed request.
func ReasonOf(err error) string {
	failed, _ := errors.AsType[requestError](err)
	return failed.reason
}

// Explain adds the reason for a failed request.
func Explain(err error) error { return WithReason(err, Diagnose(err)) }

// Diagnose returns the reason for the error of a request.
func Diagnose(err error) (reason string) {
	response, _ := errors.AsType[api.ResponseError](err)
	switch {
	case errors.Is(err, client.ErrTimeout) && !errors.Is(err, client.ErrUnknownOutcome):
		return ReasonHeld // otherwise the holder may be our own unanswered attempt
	case errors.Is(err, client.ErrSuperseded):
		return reasonSuperseded
	case errors.Is(err, client.ErrHolderConflict):
		return reasonHolderConflict
	case errors.As(err, new(x509.HostnameError)), errors.As(err, new(x509.CertificateInvalidError)), errors.As(err, new(*tls.CertificateVerificationError)),
		errors.Is(err, client.ErrAuth), errors.Is(err, client.ErrDenied), errors.Is(err, client.ErrLeaseTooLong), errors.Is(err, client.ErrProtocol),
		errors.Is(err, client.ErrBusy), errors.Is(err, client.ErrNotHeld),
		response.Code/100 == 4 && response.Code != http.StatusMisdirectedRequest:
		return ReasonRefused
	}
	return ReasonUnreachable
}
