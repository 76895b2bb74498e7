package main

import (
	"bufio"
	"cmp"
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

	"ticketing/cmd/ticket/internal/exit"
	"ticketing/cmd/ticket/internal/output"
	"ticketing/internal/api"
	"ticketing/internal/clientenv"
	"ticketing/internal/connection"
	"ticketing/internal/credentials"
)

// httpTimeout covers a whole response; a list may take the server 10 s.
const httpTimeout = 20 * time.Second

// questionPatience bounds each question to a member that may be sick. A server whose event loop hangs takes
// two seconds to say so.
const questionPatience = 4 * time.Second

// watchSilence is when a stream counts as dead. Servers send a line every second.
const watchSilence = 10 * time.Second

// adminClient talks to the HTTP API of the servers.
type adminClient struct {
	servers []url.URL
	guessed bool // there was no --http
	// doubtful means that the guess may have hit another server than the one in --addr.
	doubtful bool
	// adminSecret has the spellings of the admin secret, or one nil if there is none.
	adminSecret [][]byte
	// clientSecret returns those of the client secret, which is read only if a server takes it.
	clientSecret func() ([][]byte, error)
	folder       secretsFolder
	http         http.Client
	// asksForReserve gets an operator's watch through when programs have taken all the room for watchers.
	asksForReserve bool

	network          network
	pinnedTransports *sync.Map // see clientFor

	out          *output.Streams
	ignoredPaths *sync.Map // the servers whose path has been warned about
}

func (g *globals) adminClient(n network) (*adminClient, error) {
	servers, err := g.httpServers()
	if err != nil {
		return nil, err
	}
	for _, server := range servers { // send would refuse too, but as if that server were down
		if err := g.folder.CheckAdminSecret(server); err != nil {
			return nil, exit.Error{Code: exit.Usage, Err: err}
		}
	}
	adminSecret, err := g.readSecret(connection.SourceOf("--admin-token-file", g.folder.GivesAdminSecret), g.AdminTokenFile)
	if err != nil {
		return nil, err
	}
	var secure *tls.Config
	if slices.ContainsFunc(servers, func(u url.URL) bool { return u.Scheme == "https" }) {
		if secure, err = g.tlsConfig(); err != nil {
			return nil, err
		}
	}
	n.lookup = remembering(n.lookup)
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: n.dial, TLSClientConfig: secure}
	guessed := len(clientenv.SplitList(g.HTTP)) == 0
	otherPort := slices.ContainsFunc(clientenv.SplitList(g.Addr), func(addr string) bool { return !strings.HasSuffix(addr, ":"+defaultPort) })
	return &adminClient{
		servers: servers, guessed: guessed, doubtful: guessed && otherPort, adminSecret: adminSecret,
		clientSecret: sync.OnceValues(func() ([][]byte, error) {
			return g.readSecret(connection.SourceOf("--auth-token-file", g.folder.GivesClientSecret), g.AuthTokenFile)
		}),
		folder:       g.folder,
		ignoredPaths: new(sync.Map),
		network:      n, pinnedTransports: new(sync.Map),
		http: http.Client{Transport: transport, Timeout: httpTimeout, CheckRedirect: g.folder.CheckRedirect()},
		out:  g.out,
	}, nil
}

// ask sends one request and returns the body of the response.
func (a *adminClient) ask(ctx context.Context, server url.URL, method, path string, query url.Values) ([]byte, error) {
	stream, err := a.open(ctx, server, method, path, query)
	if err != nil {
		return nil, err
	}
	body, err := api.ReadBody(stream)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", server.Host, err)
	}
	return body, nil
}

// readStream passes each line of a response to handle, until that has had enough or fails. The end of
// the response is an error. a.http must have no Timeout.
func (a *adminClient) readStream(ctx context.Context, server url.URL, method, path string, query url.Values, handle func(line []byte) (enough bool, err error)) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(watchSilence, func() { cancel(fmt.Errorf("%s does not respond", showHost(server))) })
	defer silence.Stop()
	body, err := a.open(ctx, server, method, path, query)
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	defer body.Close()
	lines := bufio.NewScanner(body)
	lines.Buffer(nil, api.BodyMaxBytes)
	for ; lines.Scan(); silence.Reset(watchSilence) {
		silence.Stop() // a slow reader of our output is not the server's fault
		if enough, err := handle(lines.Bytes()); err != nil || enough {
			return err
		}
	}
	return cmp.Or(context.Cause(ctx), fmt.Errorf("the connection to %s was closed", showHost(server)))
}

// send sends one request, with the admin secret or else the client secret. The caller must close the body.
func (a *adminClient) send(ctx context.Context, server url.URL, method string) (body io.ReadCloser, err error) {
	if err := a.folder.CheckAdminSecret(server); err != nil { // another server may have named this one
		return nil, err
	}
	body, err = a.sendWithEach(ctx, server, method, a.adminSecret)
	response, _ := errors.AsType[api.ResponseError](err)
	if !response.TakesClientSecrets || a.adminSecret[0] != nil || !a.maySendSecret(server) {
		return body, err
	}
	secret, err := a.clientSecret()
	if err != nil {
		return nil, err
	}
	return a.sendWithEach(ctx, server, method, secret)
}

// sendWithEach tries the spellings of a secret until one is accepted.
func (a *adminClient) sendWithEach(ctx context.Context, server url.URL, method string, spellings [][]byte) (body io.ReadCloser, err error) {
	client, target := a.clientFor(server), unpinned(server)
	do := func(r *http.Request) (*http.Response, error) {
		if a.asksForReserve {
			r.Header.Set(api.ReserveHeader, "1")
		}
		return client.Do(r)
	}
	for _, secret := range spellings {
		body, err = api.HTTPClient{Do: do, Secret: string(secret)}.Open(ctx, method, target.String())
		if response, _ := errors.AsType[api.ResponseError](err); response.Code != http.StatusUnauthorized {
			break
		}
	}
	return body, err
}

func decode(server url.URL, body []byte, v any) error {
	if err := json.Unmarshal(body, v); err != nil {
		return fmt.Errorf("unexpected response from %s (is it ticketd?): %w", server.Host, err)
	}
	return nil
}

// explain also points to --http if a default address did not respond.
func (a *adminClient) explain(err error) error {
	if a.guessed && !errors.As(err, new(api.ResponseError)) {
		err = fmt.Errorf("%w; if the server's HTTP address is another, pass it with --http", err)
	}
	return a.folder.advise(err)
}

// announce names the server that answered, unless that is the only one that the user can have meant.
func (a *adminClient) announce(out *output.Streams, server url.URL) {
	if a.doubtful || !slices.Equal(a.servers, []url.URL{unpinned(server)}) {
		out.Warnf("answered by %s", showServer(server))
	}
}

// tlsConfig is for https URLs.
func (g *globals) tlsConfig() (*tls.Config, error) {
	config, err := g.folder.TLSConfig(g.TLSCA)
	if err != nil {
		return nil, exit.Error{Code: exit.Usage, Err: err}
	}
	return config, nil
}

// readSecret returns the spellings of a secret, to be tried in order.
func (g *globals) readSecret(flag, path string) ([][]byte, error) {
	spellings, err := credentials.ClientSecret(path, func(warning string) { g.out.Warnf("%s: %s", flag, warning) })
	if err != nil {
		return nil, exit.Error{Code: exit.Usage, Err: fmt.Errorf("%s: %w", flag, err)}
	}
	return spellings, nil
}
