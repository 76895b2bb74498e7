package main

import (
	"fmt"

	"ticketing/proto"
)

// adviceForNames is for a user who has given the name that a program passes to a client library.
const adviceForNames = `for one lock with that name, use the key that "ticket key NAME" prints`

// withAdviceForNames adds the advice to the error about an argument, if the client libraries would take it as a name.
func withAdviceForNames(err error, argument string) error {
	if _, noName := proto.KeyFor(argument); err == nil || noName != nil {
		return err
	}
	return fmt.Errorf("%w; %s", err, adviceForNames)
}

// lockKey is a key that the protocol accepts.
type lockKey string

// Validate is called by the parser.
func (k lockKey) Validate() error { return withAdviceForNames(k.check(), string(k)) }

func (k lockKey) check() error {
	if !proto.ValidKey([]byte(k)) {
		return fmt.Errorf("key %q must be 1 to %d bytes of UTF-8 without spaces or line breaks", string(k), proto.KeyMaxBytes)
	}
	return nil
}
