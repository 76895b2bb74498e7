// Package input has the kinds of argument that several commands of ticket take: keys and durations.
package input
