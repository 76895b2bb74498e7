// Package register is what a lock guards in demonstrations and tests: a number
// in memory that is changed by reading it and writing one more a little later.
// It refuses whoever comes late, as whatever is guarded by a lock should, and
// notices promises that the locks have broken.
package register
