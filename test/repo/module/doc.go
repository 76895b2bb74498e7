// Package module tests that other Go modules can depend on this one: that it
// makes a valid module zip, and that the documented replace directives work.
package module
