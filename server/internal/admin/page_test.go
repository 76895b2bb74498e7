package admin

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
)

// The page's files contain no data and need no token.
func pageHandler() http.Handler {
	return Handler(Config{Source: (&fakeSource{}).source(), Secrets: oneSecret, Refused: func(*http.Request) {}})
}

func load(h http.Handler, r *http.Request) *http.Response {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Result()
}

// pagePaths lists the page and its files.
func pagePaths(t *testing.T) []string {
	t.Helper()
	entries, err := pageFiles.ReadDir(pageDir)
	if err != nil || len(entries) < 4 {
		t.Fatalf("%d files: %v", len(entries), err)
	}
	paths := []string{"/"}
	for _, e := range entries {
		if e.Name() != "index.html" {
			paths = append(paths, "/page/"+e.Name())
		}
	}
	return paths
}

func TestPageSecurityHeaders(t *testing.T) {
	for _, path := range pagePaths(t) {
		r := load(pageHandler(), request("GET", path))
		if r.StatusCode != http.StatusOK || r.Header.Get("Content-Type") == "" {
			t.Errorf("%s: %d, %v", path, r.StatusCode, r.Header)
		}
		policy := r.Header.Get("Content-Security-Policy")
		for _, want := range []string{"default-src 'none'", "script-src 'self';", "style-src 'self';", "connect-src 'self';",
			"frame-ancestors 'none'", "base-uri 'none'", "form-action 'none'", "require-trusted-types-for 'script'"} {
			if !strings.Contains(policy, want) {
				t.Errorf("%s: no %q in %q", path, want, policy)
			}
		}
		if strings.Contains(policy, "unsafe") || strings.Contains(policy, "http") || strings.Contains(policy, "*") {
			t.Errorf("%s: the policy lets in too much: %q", path, policy)
		}
		for name, want := range map[string]string{"X-Content-Type-Options": "nosniff", "X-Frame-Options": "DENY",
			"Referrer-Policy": "same-origin", "Cross-Origin-Resource-Policy": "same-origin", "Cache-Control": "no-cache"} {
			if got := r.Header.Get(name); got != want {
				t.Errorf("%s: %s is %q", path, name, got)
			}
		}
	}
}

// Unchanged files give 304.
func TestThePageIsCached(t *testing.T) {
	h := pageHandler()
	for _, path := range pagePaths(t) {
		tag := load(h, request("GET", path)).Header.Get("ETag")
		for given, want := range map[string]int{tag: http.StatusNotModified, `"other"`: http.StatusOK} {
			r := request("GET", path)
			r.Header.Set("If-None-Match", given)
			if got := load(h, r); got.StatusCode != want || tag == "" {
				t.Errorf("%s with %s: %d", path, given, got.StatusCode)
			}
		}
		if r := load(h, request("HEAD", path)); r.StatusCode != http.StatusOK {
			t.Errorf("HEAD %s: %d", path, r.StatusCode)
		}
	}
}

// API responses change constantly and contain clients' text.
func TestResponsesAreNeitherCachedNorSniffed(t *testing.T) {
	h := Handler(Config{Source: (&fakeSource{}).source()})
	for _, path := range []string{"/status", "/locks", "/locks/waiters?key=k"} {
		r := load(h, request("GET", path))
		if r.Header.Get("Cache-Control") != "no-store" || r.Header.Get("X-Content-Type-Options") != "nosniff" ||
			r.Header.Get("Content-Type") != "application/json" {
			t.Errorf("%s: %v", path, r.Header)
		}
	}
}

// The page refers only to existing files, and never turns text into markup.
func TestPageFiles(t *testing.T) {
	have := strings.Join(pagePaths(t), " ") + " "
	refers := regexp.MustCompile(`(?:src|href)="([^"#]+)"|from "\./([^"]+)"`)
	never := regexp.MustCompile(`innerHTML|outerHTML|insertAdjacentHTML|document\.write|\beval\(|new Function|localStorage|sessionStorage|cookie|https?://[a-z]|style="|\son[a-z]+="`)
	entries, err := pageFiles.ReadDir(pageDir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		text, err := pageFiles.ReadFile(pageDir + "/" + e.Name())
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range refers.FindAllStringSubmatch(string(text), -1) {
			if name := m[1] + m[2]; !strings.Contains(have, strings.TrimPrefix(name, "page/")+" ") {
				t.Errorf("%s refers to %s", e.Name(), name)
			}
		}
		for _, bad := range never.FindAllString(strings.ReplaceAll(string(text), "http://www.w3.org/2000/svg", ""), -1) {
			t.Errorf("%s has %q", e.Name(), bad)
		}
	}
}
