package storage

import "fmt"

// A store has its identity twice, in identityFile and in m/ident, and no write covers both. So a
// conversion takes effect with the rename of the file, and whoever opens the store next brings
// m/ident up to date before anything else. From then on, putting the old file back does not make
// a standalone server of it again.

// Convert gives a standalone server's store the identity of a member. The store keeps its
// contents, its time of creation, and its ID, which is part of every checksum. After a crash it
// has one identity or the other. Until a member has run on the store, Convert may be repeated with
// another identity, and afterwards with the same.
func (s *Stopped) Convert(to Identity) error {
	to.check()
	if to.Format != FormatListed || to.Store != s.identity.Store {
		panic(fmt.Sprintf("BUG: conversion of store %s to store %s of format %d", s.identity.Store, to.Store, to.Format))
	}
	to.Created = s.identity.Created
	if err := writeTextFile(s.opt.FS, s.opt.FS.PathJoin(s.dir, nextFile), identityText(to)); err != nil {
		return err
	}
	if err := rename(s.opt.FS, s.dir, nextFile, identityFile); err != nil {
		return err
	}
	s.identity = to
	return untilFatal(s.opt, func(opt Options) error {
		store, _, err := start(s.dir, opt, to, s.lock)
		if err != nil {
			return err
		}
		return store.closeEngine()
	})
}

// mayBecome reports whether a conversion can have given the identity file of these contents the identity to.
// That is over once a member has run on the store.
func (c *contents) mayBecome(to Identity) bool {
	from, err := parseIdentity(string(keyIdent), c.identity)
	return err == nil && to.Format == FormatListed && from.Store == to.Store &&
		(from.Mode == ModeSingle || c.recovered.Membership == nil)
}

// completeConversion makes m/ident agree with the identity file.
func (s *Store) completeConversion() {
	s.progress.batch++
	s.encode(nil)
	s.codec.putIdentity(s.batch, s.identity)
	s.sync()
}
