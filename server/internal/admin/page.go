package admin

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"fmt"
	"net/http"
	"path"
	"time"
)

// The page's files are static and contain no data, so they need no token.
//
//go:embed page
var pageFiles embed.FS

const pageDir = "page"

// pageTypes avoids depending on the machine's MIME database.
var pageTypes = map[string]string{
	".html": "text/html; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".svg":  "image/svg+xml",
}

// pageHeaders restrict the page to its own scripts and its own server.
var pageHeaders = map[string]string{
	"Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
		"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'",
	"X-Content-Type-Options":       "nosniff",
	"X-Frame-Options":              "DENY",
	"Referrer-Policy":              "same-origin", // with no-referrer, some browsers omit Origin too
	"Cross-Origin-Opener-Policy":   "same-origin",
	"Cross-Origin-Resource-Policy": "same-origin",
	"Cache-Control":                "no-cache", // ask each time; mostly the answer is 304
}

// page adds the page and its files.
func page(mux *http.ServeMux) {
	entries, err := pageFiles.ReadDir(pageDir)
	if err != nil {
		panic(fmt.Sprintf("BUG: %v", err))
	}
	for _, e := range entries {
		pattern := "GET /" + pageDir + "/" + e.Name()
		if e.Name() == "index.html" {
			pattern = "GET /{$}"
		}
		mux.Handle(pattern, pageFile(e.Name()))
	}
}

// pageFile serves one file with an ETag.
func pageFile(name string) http.HandlerFunc {
	text, err := pageFiles.ReadFile(path.Join(pageDir, name))
	kind := pageTypes[path.Ext(name)]
	if err != nil || kind == "" {
		panic(fmt.Sprintf("BUG: page file %q: %v", name, err))
	}
	tag := fmt.Sprintf(`"%x"`, sha256.Sum256(text))
	return func(w http.ResponseWriter, r *http.Request) {
		for name, value := range pageHeaders {
			w.Header().Set(name, value)
		}
		w.Header().Set("Content-Type", kind)
		w.Header().Set("ETag", tag)
		http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(text))
	}
}
