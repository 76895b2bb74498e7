package admin

import (
	"context"
	"net/http"
	"strings"
	"time"

	"ticketing/internal/api"
	"ticketing/internal/credentials"
)

// authMiddleware requires an admin secret or, with a rights file, a client secret. If there
// are neither, it requires a known Host instead, which defeats DNS rebinding.
type authMiddleware struct {
	secrets func() [][]byte
	clients *credentials.Clients // nil without a rights file
	refused func(*http.Request)
	hosts   []string
	// delayed is a semaphore for refusals that are being delayed to slow down guessing.
	delayed chan struct{}
}

func newAuthMiddleware(cfg *Config) *authMiddleware {
	a := &authMiddleware{secrets: cfg.Secrets, refused: cfg.Refused, hosts: cfg.Hosts, delayed: make(chan struct{}, delayedRefusalsMax)}
	if cfg.Clients != nil && cfg.Clients.Rights != nil {
		a.clients = cfg.Clients
	}
	if a.secrets == nil {
		a.secrets = func() [][]byte { return nil }
	}
	return a
}

// needsBearer is false for a server without admin secrets and rights.
func (a *authMiddleware) needsBearer() bool { return a.clients != nil || len(a.secrets()) > 0 }

// authenticate goes by the current credentials. Streams call it again while they run.
func (a *authMiddleware) authenticate(r *http.Request) (who caller, ok bool) {
	if !a.needsBearer() {
		return caller{}, isOwnHost(r.Host, a.hosts)
	}
	secret, sent := bearer(r)
	ok = sent && credentials.IsOneOf([]byte(secret), a.secrets())
	if sent && !ok && a.clients != nil {
		who.session, ok = a.clients.Authenticate([]byte(secret), r.RemoteAddr)
	}
	return who, ok
}

func (a *authMiddleware) wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if who, ok := a.authenticate(r); ok {
			next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), callerKey{}, who)))
		} else {
			a.reject(w, r)
		}
	})
}

func (a *authMiddleware) reject(w http.ResponseWriter, r *http.Request) {
	if !a.needsBearer() {
		http.Error(w, unknownHost(r.Host), http.StatusForbidden)
		return
	}
	if _, ok := bearer(r); ok {
		a.refused(r)
		a.delay(r)
	}
	challenge, wanted := "Bearer", "the admin secret"
	if a.clients != nil {
		challenge, wanted = api.SecretsChallenge, "the client secret or admin secret"
	}
	w.Header().Set("WWW-Authenticate", challenge)
	http.Error(w, wanted+" is missing or wrong", http.StatusUnauthorized)
}

// delay waits for refusalDelay, unless too many requests already do.
func (a *authMiddleware) delay(r *http.Request) {
	select {
	case a.delayed <- struct{}{}:
		defer func() { <-a.delayed }()
	default:
		return
	}
	select {
	case <-time.After(refusalDelay):
	case <-r.Context().Done():
	}
}

func bearer(r *http.Request) (secret string, ok bool) {
	return strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
}
