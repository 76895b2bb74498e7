// Package stores archives the stores of every release.
package stores
