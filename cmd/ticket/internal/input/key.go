package input

import (
	"fmt"

	"ticketing/proto"
)

// AdviceForNames is for a user who has given the name that a program passes to a client library.
const AdviceForNames = `for one lock with that name, use the key that "ticket key NAME" prints`

// WithAdviceForNames adds the advice to the error about an argument, if the client libraries would take it as a name.
func WithAdviceForNames(err error, argument string) error {
	if _, noName := proto.KeyFor(argument); err == nil || noName != nil {
		return err
	}
	return fmt.Errorf("%w; %s", err, AdviceForNames)
}

// Key is a key that the protocol accepts.
type Key string

// Validate is called by the parser.
func (k Key) Validate() error { return WithAdviceForNames(k.Check(), string(k)) }

// Check is Validate without the advice for names.
func (k Key) Check() error {
	if !proto.ValidKey([]byte(k)) {
		return fmt.Errorf("key %q must be 1 to %d bytes of UTF-8 without spaces or line breaks", string(k), proto.KeyMaxBytes)
	}
	return nil
}
