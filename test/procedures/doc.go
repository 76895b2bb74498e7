// Package procedures runs the procedures of docs/MEMBERS.md as they are written, while a client
// holds a lock, and those of docs/SETUP.md, while it looks for clear text on the wire. With the build
// tag proxies it also runs docs/PROXIES.md: see "make proxies".
//
// Each machine is a set of namespaces with its own address, files and processes,
// on a network that has nothing else but a name server. That needs root, and takes minutes, so it
// runs only with NIGHTLY=1: see "make procedures".
package procedures
