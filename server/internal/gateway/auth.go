package gateway

import (
	"strings"

	"ticketing/internal/credentials"
	"ticketing/internal/sleep"
	"ticketing/server/internal/admin"
)

// authenticate sets c.session. A page of another site cannot know a secret, so its
// headers matter only if none is required.
func (c *call) authenticate() error {
	cfg := &c.g.cfg
	if !admin.RouteOf(c.r).Private && !cfg.AllowPlainHTTP {
		return forbidden.errorf("plain HTTP serves this call only on loopback: use the address of --listen-https, " +
			"or start the server with --allow-plain-http if secrets may cross this network in clear")
	}
	if why := admin.ProxyReason(c.r); why != "" && !cfg.Clients.Required() && !cfg.Insecure {
		return forbidden.errorf("%s", why)
	}
	if why := admin.CrossSiteReason(c.r, cfg.Hosts); why != "" && !cfg.Clients.Required() {
		return forbidden.errorf("%s", why)
	}
	scheme, secret, _ := strings.Cut(c.r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		secret = ""
	}
	var ok bool
	if c.session, ok = cfg.Clients.Authenticate([]byte(secret), c.r.RemoteAddr); ok {
		return nil
	}
	if secret == "" {
		return unauthorized.errorf("send a client secret in the header Authorization: Bearer SECRET")
	}
	c.g.wrongSecret.Do(func() {
		cfg.Log.Warn("request rejected: wrong client secret", "from", c.r.RemoteAddr, "path", c.r.URL.Path)
	})
	sleep.For(c.r.Context(), wrongSecretDelay)
	return unauthorized.errorf("wrong client secret")
}

// checkRight checks the right to every key of the call. It follows reloads of the secrets and rights.
func (c *call) checkRight() error {
	for _, key := range c.allKeys() {
		if err := c.session.Check(credentials.Write, key); err != nil {
			return forbidden.errorf("%v", err)
		}
	}
	return nil
}
