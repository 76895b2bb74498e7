package remote

import (
	"context"
	"io"
	"net/http"
	"net/url"
)

// open sends one request, under the path of the server's URL. The caller must close the body.
//
// Releases 1.0.0 and 1.1.0 ignore that path, so scripts may have one such as /status in --http. It is
// left out if not even a probe answers under it. A 404 alone would not do: a server may lack the
// route, and the proxy may have another cluster at its root.
func (a *AdminClient) open(ctx context.Context, server url.URL, method, path string, query url.Values) (io.ReadCloser, error) {
	under := func(prefix, path string) url.URL {
		return url.URL{Scheme: server.Scheme, Host: server.Host, Path: prefix + path, RawQuery: query.Encode(), Fragment: server.Fragment}
	}
	body, err := a.send(ctx, under(server.Path, path), method)
	if server.Path == "" || ResponseCode(err) != http.StatusNotFound {
		return body, err
	}
	probe, probed := a.sendWithEach(ctx, under(server.Path, "/healthz"), http.MethodGet, [][]byte{nil})
	if probed == nil {
		_ = probe.Close() // its status says all
	}
	if ResponseCode(probed) != http.StatusNotFound {
		return nil, err
	}
	given := Unpinned(server)
	if _, warned := a.ignoredPaths.LoadOrStore(given, true); !warned {
		a.out.Warnf("no server answers under %s, so its path is ignored", &given)
	}
	return a.send(ctx, under("", path), method)
}
