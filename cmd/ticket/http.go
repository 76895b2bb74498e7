package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"ticketing/internal/api"
)

const (
	// httpTimeout covers a whole response; a list may take the server 10 s.
	httpTimeout = 20 * time.Second
	// answerMaxBytes is more than the longest page of a list.
	answerMaxBytes = 64 << 20
)

// adminClient talks to the HTTP API of the servers.
type adminClient struct {
	servers []url.URL
	guessed bool     // there was no --http
	tokens  [][]byte // spellings of the admin token
	// secret returns those of the client secret, which is read only if a server takes it.
	secret func() ([][]byte, error)
	http   http.Client
}

// responseError is a response other than 200.
type responseError struct {
	error
	code         int
	takesSecrets bool // a 401 from a server with a rights file
}

func (g *globals) adminClient(n network) (*adminClient, error) {
	servers, err := g.httpServers()
	if err != nil {
		return nil, err
	}
	tokens, err := g.readSecret("--admin-token-file", g.AdminTokenFile)
	if err != nil {
		return nil, err
	}
	var secure *tls.Config
	if slices.ContainsFunc(servers, func(u url.URL) bool { return u.Scheme == "https" }) {
		if secure, err = g.tlsConfig(); err != nil {
			return nil, err
		}
	}
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: n.dial, TLSClientConfig: secure}
	return &adminClient{
		servers: servers, guessed: len(splitList(g.HTTP)) == 0, tokens: tokens, secret: sync.OnceValues(g.clientSecret),
		http: http.Client{Transport: transport, Timeout: httpTimeout},
	}, nil
}

// ask sends one request and returns the body of the response.
func (a *adminClient) ask(ctx context.Context, server url.URL, method, path string, query url.Values) ([]byte, error) {
	stream, err := a.open(ctx, server, method, path, query)
	if err != nil {
		return nil, err
	}
	return readBody(server, stream)
}

// open sends one request, with the admin token or else the client secret. The caller must close the body.
func (a *adminClient) open(ctx context.Context, server url.URL, method, path string, query url.Values) (body io.ReadCloser, err error) {
	server.Path, server.RawQuery = path, query.Encode()
	body, err = a.sendWithEach(ctx, server, method, a.tokens)
	if response, _ := errors.AsType[responseError](err); !response.takesSecrets || a.tokens[0] != nil || !a.maySendSecret(server) {
		return body, err
	}
	secret, err := a.secret()
	if err != nil {
		return nil, err
	}
	return a.sendWithEach(ctx, server, method, secret)
}

// sendWithEach tries the spellings of a token until one is accepted.
func (a *adminClient) sendWithEach(ctx context.Context, server url.URL, method string, tokens [][]byte) (body io.ReadCloser, err error) {
	for _, token := range tokens {
		body, err = a.send(ctx, server, method, token)
		if response, ok := errors.AsType[responseError](err); !ok || response.code != http.StatusUnauthorized {
			break
		}
	}
	return body, err
}

func (a *adminClient) send(ctx context.Context, server url.URL, method string, token []byte) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, method, server.String(), nil)
	if err != nil {
		return nil, err
	}
	if method != http.MethodGet {
		request.Header.Set(api.ChangeHeader, "1")
	}
	if token != nil {
		request.Header.Set("Authorization", "Bearer "+string(token))
	}
	answer, err := a.http.Do(request)
	if err != nil {
		return nil, err
	}
	if answer.StatusCode == http.StatusOK {
		return answer.Body, nil
	}
	body, err := readBody(server, answer.Body)
	if err != nil {
		return nil, err
	}
	err = fmt.Errorf("%s: %s: %s", server.Host, answer.Status, strings.TrimSpace(string(body)))
	return nil, responseError{err, answer.StatusCode, answer.Header.Get("WWW-Authenticate") == api.SecretsChallenge}
}

func readBody(server url.URL, stream io.ReadCloser) ([]byte, error) {
	defer stream.Close()
	body, err := io.ReadAll(io.LimitReader(stream, answerMaxBytes))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", server.Host, err)
	}
	return body, nil
}

func decode(server url.URL, body []byte, v any) error {
	if err := json.Unmarshal(body, v); err != nil {
		return fmt.Errorf("unexpected response from %s (is it ticketd?): %w", server.Host, err)
	}
	return nil
}

// explain also points to --http if a default address did not respond.
func (a *adminClient) explain(err error) error {
	if a.guessed && !errors.As(err, new(responseError)) {
		err = fmt.Errorf("%w; if the server's HTTP address is another, pass it with --http", err)
	}
	return explain(err)
}

// announce names the server that answered, unless the user named just that one.
func (a *adminClient) announce(out *output, server url.URL) {
	if a.guessed || !slices.Equal(a.servers, []url.URL{server}) {
		out.warnf("answered by %s", &server)
	}
}
