// Package installed tests the clients as a user gets them. Each is installed into a project
// outside the clone, from the package of a release or from a clone. There it holds a plain lock,
// one from a pool and one with a holder ID, over TLS with a secret, first through a follower, and
// then while the leader is killed.
// The npm package also runs beside third-party tools. "make installed" runs it.
//
// "make spring" runs the tests of the Spring Boot starter, in the application in testdata/spring.
package installed
