package client

import (
	"fmt"

	"ticketing/internal/clientenv"
)

// FromEnvironment is New with the settings that ticket and the other clients use too:
//
//	TICKET_ADDR             host:port, with commas between several; 127.0.0.1:5225 by default
//	TICKET_AUTH_TOKEN_FILE  see WithSecretFile
//	TICKET_TLS              true, 1 or yes to connect over TLS
//	TICKET_TLS_CA           see WithCAFile; it is ignored without TICKET_TLS
//
// A blank variable counts as unset. options override the variables. The only error is
// ErrArgument, for a value or a file that cannot be used.
func FromEnvironment(options ...Option) (*Client, error) {
	settings, err := clientenv.Read()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrArgument, err)
	}
	defaults := []Option{WithSecretFile(settings.SecretFile)}
	if settings.TLS {
		defaults = append(defaults, WithCAFile(settings.CAFile))
	}
	return New(settings.Addrs, append(defaults, options...)...)
}
