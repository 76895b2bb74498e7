// Package jpa is a differential test of the Spring Boot starter's fence. It draws small JPA programs
// from seeds, and runs each on PostgreSQL and on MariaDB, once with claim() and once with fence():
//
//   - Alone, a program must read the same, end in the same way, and leave the same rows with either
//     call as without it.
//   - With claim(), that also holds beside rivals, unless the program loses its lock or has too old a
//     snapshot. A stale holder must never commit.
//   - With fence() and beside rivals, the database must hold exactly the commits that were reported,
//     and nothing may commit that rests on an outdated version or on a lost lock. A program that is
//     right without the fence, or with the refresh of release 1.3.0, must still commit, unless the
//     Javadoc of fence() says why not.
//
// A rival runs at a fixed step while the program stands still, so a seed always gives the same run.
// The test also counts the statements for lists of payments, and shows that it catches wrong fences.
//
// The entities are in src/wallets. In src/jpa, Generator draws the programs, Actor runs them, and
// Referee and Comparison judge them. "make jpa" runs the test.
package jpa
