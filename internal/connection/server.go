package connection

import (
	"errors"
	"net/url"
	"strings"

	"ticketing/internal/clientenv"
)

// DefaultHTTPPort is where a server has its HTTP API, unless it is told otherwise.
const DefaultHTTPPort = "5280"

// Scheme is that of the HTTP addresses that name none.
func (f *Folder) Scheme() string {
	if f.HTTPS {
		return "https"
	}
	return "http"
}

// Server is ParseServer for an address that the user has given. It notes whether that allows secrets in clear.
func (f *Folder) Server(text string) (url.URL, error) {
	f.wroteHTTP = f.wroteHTTP || strings.HasPrefix(strings.ToLower(text), "http://")
	return ParseServer(f.Scheme(), text)
}

// ParseServer reads HOST:PORT, which gets the given scheme, or a URL, whose path is the prefix of all routes.
func ParseServer(scheme, text string) (url.URL, error) {
	if !strings.Contains(text, "://") {
		text = withScheme(scheme, text)
	}
	u, err := url.Parse(text)
	if err != nil || !isUsableHost(u.Host) || u.User != nil || u.Scheme != "http" && u.Scheme != "https" {
		return url.URL{}, errors.New("expected HOST:PORT or http://HOST:PORT, with commas between several")
	}
	if u.Port() != "" {
		err = clientenv.CheckPort(u.Port())
	}
	return url.URL{Scheme: u.Scheme, Host: u.Host, Path: strings.TrimRight(u.Path, "/")}, err
}

// isUsableHost reports whether requests can be sent to the host of a parsed URL. Package url
// reads some IPv6 zones that it cannot read again once it has written them.
func isUsableHost(host string) bool {
	_, err := url.Parse((&url.URL{Scheme: "http", Host: host}).String())
	return err == nil && host != "" && !strings.ContainsAny(host, `;"'=`)
}

func withScheme(scheme, address string) string {
	return scheme + "://" + strings.ReplaceAll(address, "%", "%25") // an IPv6 zone
}

// IsLocal reports whether a server is on this machine.
func IsLocal(server url.URL) bool { return clientenv.IsLocal(server.Hostname()) }

// TravelsInClear reports whether a request to a server crosses a network without TLS.
func TravelsInClear(server url.URL) bool { return server.Scheme != "https" && !IsLocal(server) }
