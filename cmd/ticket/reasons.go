package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"ticketing/client"
	"ticketing/internal/api"
)

// The values of "reason" in an error printed with --json.
const (
	reasonHeld        = "held"        // another client has the lock
	reasonUnreachable = "unreachable" // no server decided the request, or the servers grant nothing yet
	reasonRefused     = "refused"     // a server rejected the client, or cannot be trusted
)

// requestError is a failed request to a server.
type requestError struct {
	error
	reason string
}

func (e requestError) Unwrap() error { return e.error }

// reasonOf returns "" unless err is a failed request.
func reasonOf(err error) string {
	failed, _ := errors.AsType[requestError](err)
	return failed.reason
}

// explain adds the reason for a failed request, and what to do about it.
func explain(err error) error {
	reason, advice := diagnose(err)
	if advice != "" {
		err = fmt.Errorf("%w; %s", err, advice)
	}
	return requestError{err, reason}
}

func diagnose(err error) (reason, advice string) {
	response, _ := errors.AsType[api.ResponseError](err)
	switch {
	case errors.As(err, new(*client.WaitingPeriodError)): // it matches ErrTimeout, although nobody is known to hold the key
		return reasonUnreachable, ""
	case errors.Is(err, client.ErrTimeout) && !errors.Is(err, client.ErrUnknownOutcome):
		return reasonHeld, "" // otherwise the holder may be our own unanswered attempt
	case errors.As(err, new(x509.HostnameError)):
		return reasonRefused, "address the server by a name in its certificate"
	case errors.As(err, new(x509.CertificateInvalidError)):
		return reasonRefused, "check this machine's clock, or replace the server's certificate"
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return reasonRefused, "pass the CA certificate that signed it with --tls-ca"
	case errors.Is(err, client.ErrAuth):
		return reasonRefused, "pass the server's secret with --auth-token-file, or none if it has none"
	case errors.Is(err, client.ErrDenied):
		return reasonRefused, "check the prefixes of this secret in the server's --rights-file"
	case errors.Is(err, client.ErrLeaseTooLong):
		return reasonRefused, "give a shorter --lease, --at-least or --after"
	case errors.Is(err, client.ErrProtocol):
		return reasonRefused, "check the port in --addr, and whether it needs --tls"
	case response.TakesClientSecrets:
		return reasonRefused, "pass --auth-token-file (and --http, for another machine), or --admin-token-file"
	case response.Code == http.StatusUnauthorized:
		return reasonRefused, "pass the server's admin secret with --admin-token-file, or a host's directory with --secrets-dir; " +
			`to see who holds one key, "ticket inspect KEY" needs only the client secret`
	case response.Code == http.StatusBadRequest && strings.Contains(response.Body, "to an HTTPS server"): // the words of net/http
		return reasonRefused, "pass --secrets-dir, or an https:// address in --http"
	case response.Code == http.StatusMisdirectedRequest:
		return reasonUnreachable, ""
	case errors.Is(err, client.ErrBusy), errors.Is(err, client.ErrNotHeld), errors.Is(err, client.ErrUnsupported), response.Code/100 == 4:
		return reasonRefused, ""
	case errors.Is(err, client.ErrNoLeader):
		return reasonUnreachable, "check that a majority of its members is running"
	case errors.Is(err, client.ErrUnavailable):
		return reasonUnreachable, "check --addr, that the server is running, and whether it needs --secrets-dir or --tls"
	}
	return reasonUnreachable, ""
}
