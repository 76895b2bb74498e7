package admin

import (
	"context"
	"fmt"
	"net/http"
)

// Probes adds the routes for supervisors and load balancers. They need no secret, and accept any Host.
func Probes(mux *http.ServeMux, source Source) {
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") })
	mux.HandleFunc("GET /readyz", probe(source.Ready, "ready", "not ready"))
	mux.HandleFunc("GET /leaderz", probe(source.Serving, "serving", "not serving"))
}

func probe(check func(context.Context) error, yes, no string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), answerTimeout)
		defer cancel()
		if err := check(ctx); err != nil {
			fail(w, fmt.Errorf("%s: %w", no, err))
			return
		}
		fmt.Fprintln(w, yes)
	}
}
