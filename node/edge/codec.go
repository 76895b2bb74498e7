package edge

import "ticketing/node/exchange"

// Codec is all that an edge knows of a protocol. A connection keeps its codec for life.
type Codec interface {
	// Parse reads the first frame of b into r, reusing r.Keys, whose elements then alias
	// b. n is 0 if the frame is incomplete; ok is false if the stream can't be read on.
	Parse(b []byte, r *Request) (n int, ok bool)
	// Append appends the frame of a to b. key is the request's first.
	Append(b []byte, a *exchange.Answer, key []byte, view *exchange.View) []byte
	// ErrorsNameRequest reports whether an error or redirect says which request it answers, as
	// in wire 3. In wire 2 it does not, and concerns the whole connection.
	ErrorsNameRequest() bool
}
