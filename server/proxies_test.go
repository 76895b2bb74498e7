package server

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ticketing/internal/api"
	"ticketing/internal/credentials"
	"ticketing/internal/credentials/certtest"
	"ticketing/internal/proxied"
	"ticketing/test/kit/require"
)

// send writes before, which may be a PROXY header, and then a request with the given header lines.
func (s *testServer) send(overTLS bool, before, request string, headers ...string) (code int, body string) {
	s.t.Helper()
	address := s.Addresses().HTTP
	if overTLS {
		address = s.Addresses().HTTPS
	}
	nc, err := net.Dial("tcp", address)
	if err != nil {
		s.t.Fatal(err)
	}
	defer nc.Close()
	fmt.Fprint(nc, before)
	if overTLS {
		nc = tls.Client(nc, &tls.Config{InsecureSkipVerify: true})
	}
	if !strings.Contains(strings.Join(headers, ""), "Host:") {
		headers = append(headers, "Host: localhost")
	}
	fmt.Fprintf(nc, "%s HTTP/1.1\r\nTicketd-Admin: 1\r\n%s\r\n\r\n", request, strings.Join(headers, "\r\n"))
	response, err := http.ReadResponse(bufio.NewReader(nc), nil)
	if err != nil {
		return 0, err.Error()
	}
	b, _ := io.ReadAll(response.Body)
	return response.StatusCode, string(b)
}

// behind starts a server with both HTTP ports that trusts one address.
func behind(t *testing.T, proxy string) *testServer {
	cfg := inMemory()
	cfg.Addresses.HTTPS, cfg.Credentials.TLS = "127.0.0.1:0", testCertificate(t)
	cfg.HTTPHosts, cfg.Insecure = []string{"locks.example"}, true
	var err error
	if cfg.TrustedProxies, err = proxied.ParseTrusted([]string{proxy}); err != nil {
		t.Fatal(err)
	}
	return start(t, cfg)
}

func TestTheProbesAnswerOnBothHTTPPorts(t *testing.T) {
	s := behind(t, "192.0.2.1")
	for _, overTLS := range []bool{false, true} {
		for path, want := range map[string]string{"/healthz": "ok\n", "/readyz": "ready\n", "/leaderz": "serving\n"} {
			if code, body := s.send(overTLS, "", "GET "+path, "Host: any.example"); code != http.StatusOK || body != want {
				t.Errorf("%s, TLS %v: %d, %q", path, overTLS, code, body)
			}
		}
	}
	if code, _ := s.send(true, "", "GET /status"); code != http.StatusNotFound {
		t.Errorf("/status on the port for lock calls: %d", code)
	}
	s.backend.BeginStop()
	if code, body := s.get("/leaderz"); code != http.StatusServiceUnavailable || !strings.Contains(body, "stopping") {
		t.Errorf("while it stops: %d, %q", code, body)
	}
}

func TestWhoALockCallIsFrom(t *testing.T) {
	const (
		remote, local = "X-Forwarded-For: 127.0.0.1, 192.0.2.7", "X-Forwarded-For: 127.0.0.2"
		secure, clear = "X-Forwarded-Proto: https", "X-Forwarded-Proto: https, http"
		header        = "PROXY TCP4 192.0.2.8 192.0.2.1 40000 443\r\n"
		refused       = "(refused)"
	)
	trusting, other := behind(t, "127.0.0.1"), behind(t, "192.0.2.1")
	for name, tc := range map[string]struct {
		s       *testServer
		overTLS bool
		before  string
		headers []string
		want    string // the beginning of the holder's address
	}{
		"the proxy itself":                 {trusting, false, "", nil, "127.0.0.1:"},
		"a local caller":                   {trusting, false, "", []string{local}, "127.0.0.2"},
		"a remote one":                     {trusting, false, "", []string{remote}, refused},
		"an unknown one":                   {trusting, false, "", []string{"X-Forwarded-For: unknown"}, refused},
		"TLS to the proxy":                 {trusting, false, "", []string{remote, secure}, "192.0.2.7"},
		"TLS from the proxy":               {trusting, true, "", []string{remote}, "192.0.2.7"},
		"TLS only from the proxy":          {trusting, true, "", []string{remote, clear}, refused},
		"TLS through the proxy":            {trusting, true, header, []string{remote}, "192.0.2.8:40000"},
		"in clear through the proxy":       {trusting, false, header, []string{local, secure}, refused},
		"a local caller through the proxy": {trusting, false, "PROXY TCP4 127.0.0.3 127.0.0.1 40000 80\r\n", []string{remote}, "127.0.0.3:40000"},
		"an untrusted proxy":               {other, false, "", []string{remote, secure}, "127.0.0.1:"},
	} {
		key := strings.ReplaceAll(name, " ", "-")
		got := refused
		if code, body := tc.s.send(tc.overTLS, tc.before, "POST /acquire?key="+key, tc.headers...); code == http.StatusOK {
			got = getJSON[[]api.Lock](tc.s, "/locks?key="+key)[0].Address
		} else if code != http.StatusForbidden {
			t.Errorf("%s: %d, %s", name, code, body)
		}
		if !strings.HasPrefix(got, tc.want) {
			t.Errorf("%s: %s, want %s", name, got, tc.want)
		}
	}
	if code, _ := other.send(true, header, "POST /acquire?key=forged"); code != 0 {
		t.Errorf("an untrusted PROXY header: %d", code)
	}
}

// A proxy on the server's machine calls from loopback, on which a server without secrets relies.
func TestAServerWithoutSecretsRefusesWhatAProxyHasForwarded(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	require.NoError(t, os.WriteFile(file, []byte("word\n"), 0o600))
	secrets := require.Value(credentials.Secrets("--secret", file))
	for name, tc := range map[string]struct {
		change                         func(*Config)
		refusesCalls, refusesOperators bool
	}{
		"no secret":       {func(*Config) {}, true, true},
		"an admin secret": {func(c *Config) { c.Credentials.AdminSecrets = secrets }, true, false},
		"a client secret": {func(c *Config) { c.Credentials.Clients = &credentials.Clients{Unnamed: secrets} }, false, false},
		"--insecure":      {func(c *Config) { c.Insecure = true }, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := inMemory()
			cfg.Addresses.HTTPS, cfg.Credentials.TLS = "127.0.0.1:0", testCertificate(t)
			tc.change(&cfg)
			s := start(t, cfg)
			for _, header := range []string{"Accept: */*", "X-Forwarded-For: 192.0.2.7", "X-Forwarded-For:", "forwarded: for=192.0.2.7", "X-Real-IP: 192.0.2.7"} {
				check := func(overTLS bool, request string, refuses bool) {
					code, body := s.send(overTLS, "", request, header, "Authorization: Bearer word")
					isRefused := code == http.StatusForbidden && strings.Contains(body, "through a proxy")
					isServed := code == http.StatusOK || code == http.StatusNotFound || code == http.StatusConflict
					if want := refuses && header != "Accept: */*"; isRefused != want || isServed == want {
						t.Errorf("%s with %q, TLS %t: %d, %s", request, header, overTLS, code, body)
					}
				}
				for _, call := range []string{"acquire?key=k&wait=0s", "renew?key=k&token=7", "release?key=k&token=7"} {
					check(false, "POST /"+call, tc.refusesCalls)
					check(true, "POST /"+call, tc.refusesCalls)
				}
				for _, request := range []string{"POST /locks/release?key=k", "GET /locks", "GET /status", "GET /metrics", "GET /goroutines"} {
					check(false, request, tc.refusesOperators)
				}
				for _, path := range []string{"/healthz", "/readyz", "/leaderz", "/"} {
					check(false, "GET "+path, false)
				}
			}
		})
	}
}

func TestPROXYHeadersOnBothHTTPPorts(t *testing.T) {
	const header = "PROXY TCP4 192.0.2.8 192.0.2.1 40000 443\r\n"
	const headerV2 = "\r\n\r\n\x00\r\nQUIT\n\x21\x11\x00\x0c\xc0\x00\x02\x08\xc0\x00\x02\x01\x9c\x40\x01\xbb"
	for _, tc := range []struct{ proxy, before, warning string }{
		{"127.0.0.1", header, ""},
		{"127.0.0.1", headerV2, ""},
		{"127.0.0.1", "PROXY nonsense\r\n", proxied.WarningMalformed},
		{"192.0.2.1", header, proxied.WarningUntrusted},
		{"192.0.2.1", headerV2, proxied.WarningUntrusted},
	} {
		s := behind(t, tc.proxy)
		for i, overTLS := range []bool{false, true} {
			if code, body := s.send(overTLS, tc.before, "GET /healthz"); (code == http.StatusOK) != (tc.warning == "") {
				t.Errorf("%q, TLS %v: %d, %q", tc, overTLS, code, body)
			}
			if tc.warning != "" && strings.Count(s.logged(), tc.warning) != i+1 {
				t.Errorf("%q, TLS %v: the log is %s", tc, overTLS, s.logged())
			}
		}
	}
}

func TestAChangeThroughAProxyThatEndsTLS(t *testing.T) {
	s := behind(t, "127.0.0.1")
	must(t)(s.connect().Ask(acquire(0, 600, 1, "stuck")))
	release := func(host, origin string) int {
		code, _ := s.send(false, "", "POST /locks/release?key=stuck", "Host: "+host, "Origin: "+origin, "X-Forwarded-For: 192.0.2.7", "X-Forwarded-Proto: https")
		return code
	}
	for host, origin := range map[string]string{"other.example": "https://other.example", "locks.example": "http://locks.example"} {
		if code := release(host, origin); code != http.StatusForbidden {
			t.Errorf("from %s: %d", origin, code)
		}
	}
	if code := release("locks.example", "https://locks.example"); code != http.StatusOK || !strings.Contains(s.logged(), "by=192.0.2.7") {
		t.Errorf("%d, and the log is %s", code, s.logged())
	}
}

func testCertificate(t *testing.T) *credentials.Reloadable[*credentials.Certificate] {
	cert, key, _, err := certtest.NewAuthority().Files(t.TempDir(), certtest.Options{})
	if err != nil {
		t.Fatal(err)
	}
	loaded, err := credentials.ForClients(credentials.Pair{Cert: cert, Key: key}, "")
	if err != nil {
		t.Fatal(err)
	}
	return loaded
}
