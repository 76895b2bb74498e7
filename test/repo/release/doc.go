// Package release tests how releases are numbered, stamped and tagged, and the packages of the
// tools. Those of the server are tested by "make deploy-check".
package release
