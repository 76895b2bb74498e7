package admin

import "ticketing/internal/api"

// These are the former names of types in package api, which the server's listings still use.
type (
	Lock   = api.Lock
	Client = api.Client
	Waiter = api.Waiter
	Places = api.Places
)
