package client

import (
	"cmp"
	"fmt"

	"ticketing/internal/clientenv"
)

// FromEnvironment is New with the settings that ticket and the other clients use too:
//
//	TICKET_SECRETS_DIR      see WithSecretsDir; each of the variables below wins over its file
//	TICKET_ADDR             host:port, with commas between several; 127.0.0.1:5225 by default
//	TICKET_AUTH_TOKEN_FILE  see WithSecretFile
//	TICKET_TLS              true, 1 or yes to connect over TLS; false, 0 or no not to
//	TICKET_TLS_CA           see WithCAFile; it does not turn TLS on
//
// A blank variable counts as unset. options override the variables. The only error is
// ErrArgument, for a value or a file that cannot be used.
func FromEnvironment(options ...Option) (*Client, error) {
	settings, err := clientenv.Read()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrArgument, err)
	}
	defaults := []Option{WithSecretFile(settings.SecretFile), func(c *Client) {
		c.fallback = fallback{
			source: "TICKET_SECRETS_DIR", dir: settings.SecretsDir,
			noTLS: settings.NoTLS, caFile: settings.CAFile, addrs: []string{clientenv.DefaultAddr},
		}
	}}
	if settings.TLS {
		defaults = append(defaults, WithCAFile(settings.CAFile))
	}
	return New(settings.Addrs, append(defaults, options...)...)
}

// WithSecretsDir takes the settings from a folder that "ticketd certs" has made: its file
// ca.crt as with WithCAFile, client-secret as with WithSecretFile, and addresses if the Client
// is given none. Any other option or variable wins over the folder's file, in whatever order.
//
// New fails if the folder does not exist or has none of the three. An empty dir means no folder.
func WithSecretsDir(dir string) Option {
	return func(c *Client) { c.fallback.source, c.fallback.dir = "WithSecretsDir", dir }
}

// fallback supplies the settings that the options have left open.
type fallback struct {
	source, dir string // the secrets folder, and what has named it

	// These come from the environment.
	noTLS  bool     // the folder must not turn TLS on
	caFile string   // stands in for the folder's
	addrs  []string // for a folder without any
}

// fill completes k, and returns the addresses to use.
func (f *fallback) fill(k *keyring, addrs []string) ([]string, error) {
	folder, err := clientenv.ReadFolder(f.source, f.dir)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrArgument, err)
	}
	if k.secretFile == "" && k.value == nil {
		k.secretFile = absolute(folder.SecretFile)
	}
	hasCA := folder.CAFile != ""
	hasAuthorities := k.caFile != "" || k.tls != nil && k.tls.RootCAs != nil
	if hasCA && !hasAuthorities && (k.tls != nil || !f.noTLS) {
		k.trust(cmp.Or(f.caFile, folder.CAFile))
	}
	switch {
	case len(addrs) > 0:
		return addrs, nil
	case len(folder.Addrs) > 0:
		return folder.Addrs, nil
	}
	return f.addrs, nil
}
