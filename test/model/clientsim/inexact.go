//go:build !exact

package clientsim

// seedRuntime can do nothing without the overlay. A seed then gives the same plan, but not the same run.
func seedRuntime(uint64) (unseed func()) { return func() {} }
