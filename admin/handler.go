package admin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/pprof"
)

// Config is what the HTTP side is made of.
type Config struct {
	Source Source
	// Tokens returns those of the moment. If there are any, one is wanted on every
	// path but /healthz and /readyz, and the page, which holds nothing:
	// Authorization: Bearer TOKEN. Any goroutine. Nil is none.
	Tokens func() [][]byte
	// Refused is told of each request that shows a wrong token, before its answer,
	// which is held back for a second. Any goroutine.
	Refused func(*http.Request)
	// Hosts are names, with or without a port, by which this server is known
	// besides its IP addresses: requests that change something must use one, and
	// without Tokens those that show something too.
	Hosts []string
	// Profiling adds /debug/pprof/.
	Profiling bool
}

// Handler returns the paths of the HTTP side.
func Handler(cfg Config) http.Handler {
	h := &handler{cfg.Source, make(chan struct{}, 1)}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", h.healthz)
	mux.HandleFunc("GET /readyz", h.readyz)
	g := newGuard(&cfg)
	private := func(pattern string, f http.HandlerFunc) { mux.Handle(pattern, g.before(f)) }
	page(mux)
	private("GET /metrics", h.metrics)
	private("GET /status", h.status)
	private("GET /locks", h.locks)
	private("GET /locks/waiters", h.waiters)
	private("POST /locks/release", changing(cfg.Hosts, h.release))
	private("POST /upgrade", changing(cfg.Hosts, h.upgrade))
	if cfg.Source.Replace != nil {
		private("POST /members/replace", changing(cfg.Hosts, h.replace))
	}
	if cfg.Profiling {
		private("/debug/pprof/", pprof.Index)
		private("/debug/pprof/cmdline", pprof.Cmdline)
		private("/debug/pprof/profile", pprof.Profile)
		private("/debug/pprof/symbol", pprof.Symbol)
		private("/debug/pprof/trace", pprof.Trace)
	}
	return mux
}

// Server returns an HTTP server that bounds what each client may cost.
func Server(h http.Handler) *http.Server {
	return &http.Server{
		Handler:           h,
		ReadHeaderTimeout: readHeaderTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    headerMaxBytes,
	}
}

type handler struct {
	source Source
	// listing has room for one: a list of very many locks costs the event loop
	// something, and several at a time are to cost no more.
	listing chan struct{}
}

func (h *handler) healthz(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") }

func (h *handler) readyz(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), answerTimeout)
	defer cancel()
	if err := h.source.Ready(ctx); err != nil {
		fail(w, fmt.Errorf("not ready: %w", err))
		return
	}
	fmt.Fprintln(w, "ready")
}

func (h *handler) metrics(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), answerTimeout)
	defer cancel()
	var page bytes.Buffer
	h.source.Metrics(ctx, &page)
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	_, _ = page.WriteTo(w) // the client may have gone
}

func (h *handler) status(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), answerTimeout)
	defer cancel()
	s, err := h.source.Status(ctx)
	if err != nil {
		fail(w, err)
		return
	}
	if s.Digests == nil {
		s.Digests = []Digest{}
	}
	if s.Members == nil {
		s.Members = []Member{}
	}
	answer(w, s)
}

func (h *handler) locks(w http.ResponseWriter, r *http.Request) {
	q, err := parseQuery(r.URL.Query())
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	locks, err := h.list(r.Context(), q)
	if err != nil {
		fail(w, err)
		return
	}
	if locks == nil {
		locks = []Lock{}
	}
	answer(w, locks)
}

// list returns before the answer is written: who reads that slowly, or not at all,
// keeps nobody else from a list.
func (h *handler) list(ctx context.Context, q Query) ([]Lock, error) {
	ctx, cancel := context.WithTimeout(ctx, locksTimeout)
	defer cancel()
	select {
	case h.listing <- struct{}{}:
		defer func() { <-h.listing }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	return h.source.Locks(ctx, q)
}

func (h *handler) waiters(w http.ResponseWriter, r *http.Request) {
	v := r.URL.Query()
	key, errKey := parseKey(v)
	limit, errLimit := parseLimit(v.Get("limit"), waitersDefault, waitersMax)
	if err := cmp.Or(known(v, "key", "limit"), errKey, errLimit); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), answerTimeout)
	defer cancel()
	waiters, err := h.source.Waiters(ctx, key, limit)
	if err != nil {
		fail(w, err)
		return
	}
	if waiters == nil {
		waiters = []Waiter{}
	}
	answer(w, waiters)
}

func answer(w http.ResponseWriter, v any) {
	b, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		panic(fmt.Sprintf("BUG: no JSON of %+v: %v", v, err))
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	_, _ = w.Write(append(b, '\n')) // the client may have gone
}

// fail says that the server can't answer now.
func fail(w http.ResponseWriter, err error) {
	if errors.Is(err, context.DeadlineExceeded) {
		err = errors.New("timed out waiting for the event loop (disk or CPU overloaded)")
	}
	http.Error(w, err.Error(), http.StatusServiceUnavailable)
}
