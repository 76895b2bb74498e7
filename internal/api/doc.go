// Package api holds what both ends of the server's HTTP API share: the JSON types, the
// headers, the judgement of a cluster's health, and a small client. It has no handlers,
// so that a program that only asks a server does not link one.
//
// It is not part of the Go API. The JSON that its types describe is released, and must
// keep working.
package api
