package remote

import (
	"net/url"
	"slices"
	"strings"
	"testing"

	"ticketing/internal/connection"
)

func TestAddressLists(t *testing.T) {
	for _, text := range []string{"a:1,[::1]:2", " a:1 , [::1]:2 ,", "\uFEFFa:1\r\n[::1]:2\r", "a:1\t[::1]:2,,a:1"} {
		g := Globals{Addr: strings.Split(text, ",")}
		if got, err := g.lockAddrs(); err != nil || !slices.Equal(got, []string{"a:1", "[::1]:2"}) {
			t.Errorf("%q: got %q, %v", text, got, err)
		}
	}
	for _, text := range []string{",", "a", "a:", "a:0", "a:99999", "a:-1", "a:1,b:99999", "a:1;b:2", `"a:1"`, "http://a:1", "::1:2"} {
		g := Globals{Addr: strings.Split(text, ",")}
		if got, err := g.lockAddrs(); err == nil || !strings.Contains(err.Error(), "--addr") {
			t.Errorf("%q: got %q, %v", text, got, err)
		}
	}
	for text, want := range map[string]string{
		"":                               "http://a:5280 http://[::1]:5280 ",
		"b:1, http://c:2/,https://d/x\r": "http://b:1 http://c:2 https://d/x ",
		"b:99999":                        "", "ftp://b:1": "", "http://": "", "b:1;c:2": "",
	} {
		g, got := Globals{Addr: []string{"a:1", "a:2", "[::1]:2"}, HTTP: strings.Split(text, ",")}, ""
		servers, err := g.httpServers()
		for _, server := range servers {
			got += server.String() + " "
		}
		if got != want || (err != nil) != (want == "") {
			t.Errorf("--http %q: got %q, %v", text, got, err)
		}
	}
}

func TestWithAFolderAnAddressWithoutASchemeMeansHTTPS(t *testing.T) {
	for given, want := range map[string]string{
		"": "https://a.example:5280", "b.example:1": "https://b.example:1", "http://localhost:1": "http://localhost:1",
	} {
		g := Globals{Addr: []string{"a.example:5225"}, HTTP: []string{given}, Folder: SecretsFolder{Folder: connection.Folder{HTTPS: true}}}
		if servers, err := g.httpServers(); err != nil || servers[0].String() != want {
			t.Errorf("--http %q: %v, %v", given, servers, err)
		}
	}
}

// FuzzServerAddress: what --http accepts is a URL that names the same server when it is used.
func FuzzServerAddress(f *testing.F) {
	for _, text := range []string{"127.0.0.1:5280", "https://locks.example/status?x", "[fe80::1%eth0]:5280", "http://u:p@a", "a:0", "[::%\x81]"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		server, err := connection.ParseServer("http", text)
		if err != nil {
			return
		}
		if used, err := url.Parse(server.String()); err != nil || *used != server || server.Host == "" {
			t.Errorf("%q is %#v, which is used as %#v, %v", text, server, used, err)
		}
	})
}
