package api

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// BodyMaxBytes is more than the longest page of a list. It bounds the memory that
// something other than ticketd can take by answering without end.
const BodyMaxBytes = 64 << 20

// HTTPClient sends requests to the HTTP API of a server.
type HTTPClient struct {
	// Do is the Do of an http.Client or the RoundTrip of an http.Transport. So the caller
	// decides about proxies, TLS, redirects and time limits.
	Do func(*http.Request) (*http.Response, error)
	// Secret, unless it is empty, is sent in the Authorization header.
	Secret string
}

// ResponseError is a response other than 200.
type ResponseError struct {
	Host   string
	Code   int
	Status string // such as "404 Not Found"
	Body   string
	// TakesClientSecrets marks a 401 from a server that would accept a client secret for the request.
	TakesClientSecrets bool
}

// Error names the server and repeats what it said.
func (e ResponseError) Error() string {
	return fmt.Sprintf("%s: %s: %s", e.Host, e.Status, strings.TrimSpace(e.Body))
}

type staleKey struct{}

// AcceptingStale returns a context whose requests have the StaleHeader.
func AcceptingStale(ctx context.Context) context.Context {
	return context.WithValue(ctx, staleKey{}, true)
}

// Open sends one request, and returns the body of the response, which the caller must
// close. If the server answers with anything but 200, the error is a ResponseError.
func (c HTTPClient) Open(ctx context.Context, method, url string) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return nil, err
	}
	if method != http.MethodGet {
		request.Header.Set(ChangeHeader, "1")
	}
	if ctx.Value(staleKey{}) != nil {
		request.Header.Set(StaleHeader, "1")
	}
	if c.Secret != "" {
		request.Header.Set("Authorization", "Bearer "+c.Secret)
	}
	response, err := c.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode == http.StatusOK {
		return response.Body, nil
	}
	body, err := ReadBody(response.Body)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", request.URL.Host, err)
	}
	return nil, ResponseError{
		Host: request.URL.Host, Code: response.StatusCode, Status: response.Status, Body: string(body),
		TakesClientSecrets: response.Header.Get("WWW-Authenticate") == SecretsChallenge,
	}
}

// ReadBody reads and closes a body that Open has returned.
func ReadBody(body io.ReadCloser) ([]byte, error) {
	defer body.Close()
	return io.ReadAll(io.LimitReader(body, BodyMaxBytes))
}

// Ask is Open followed by ReadBody.
func (c HTTPClient) Ask(ctx context.Context, method, url string) ([]byte, error) {
	body, err := c.Open(ctx, method, url)
	if err != nil {
		return nil, err
	}
	return ReadBody(body)
}

// GetJSON sends a GET request and decodes the response into v.
func (c HTTPClient) GetJSON(ctx context.Context, url string, v any) error {
	body, err := c.Ask(ctx, http.MethodGet, url)
	if err != nil {
		return err
	}
	return json.Unmarshal(body, v)
}
