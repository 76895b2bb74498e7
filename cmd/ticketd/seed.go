package main

import "fmt"

// seed is what tokens begin above where none was ever issued: the clock, read
// this once, so that even a store that forgot everything goes on above the one
// before it.
func seed(micros int64, builtMicros int64, floor uint64) (uint64, error) {
	if micros < builtMicros {
		return 0, fmt.Errorf("system clock is before the build date of this binary; " +
			"new tokens could repeat old ones. Set the clock and restart")
	}
	return max(uint64(micros), floor), nil
}
