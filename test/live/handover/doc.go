// Package handover tests the manual's examples of an elected leader, one for each language. It takes them from their
// pages, and stops them as a deployment does. "make handover" runs it.
package handover
