package remote

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"ticketing/client"
	"ticketing/internal/api"
	"ticketing/internal/connection"
	"ticketing/internal/credentials"
)

// maySendSecret keeps the client secret, which the lock protocol never reveals, from
// crossing a network in the clear unless the user has asked for that with --http.
func (a *AdminClient) maySendSecret(server url.URL) bool {
	if a.Guessed {
		return !connection.TravelsInClear(server)
	}
	return a.Folder.MaySendClientSecret(server)
}

// MissingRight returns a client.ErrDenied if a server says that the client secret may
// not lock one of keys. known is false if no server tells.
func (a *AdminClient) MissingRight(ctx context.Context, keys []string) (known bool, denied error) {
	asClient := *a
	asClient.adminSecret = [][]byte{nil}
	body, server, err := FirstAnswer(ctx, a, a.Servers, func(ctx context.Context, server url.URL) ([]byte, error) {
		return asClient.Ask(ctx, server, http.MethodGet, "/rights", nil)
	})
	var id credentials.Identity
	if err != nil || Decode(server, body, &id) != nil {
		response, answered := errors.AsType[api.ResponseError](err)
		return answered && !response.TakesClientSecrets, nil // then it has no rights file
	}
	for _, key := range keys {
		if !id.May(credentials.Write, key) {
			return true, fmt.Errorf("%w: %w", client.ErrDenied, &credentials.DeniedError{Name: id.Name, Right: credentials.Write, Key: key})
		}
	}
	return true, nil
}
