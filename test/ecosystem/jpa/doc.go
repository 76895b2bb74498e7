// Package jpa is a differential test of the Spring Boot starter's fence. It draws small JPA programs
// from seeds, and runs each on PostgreSQL and on MariaDB:
//
//   - Alone, a program must read the same, end in the same way, and leave the same rows with claim()
//     as without it. The database must hold exactly the commits that were reported.
//   - Beside rivals, it must also do what it does without claim(), unless it loses its lock or has
//     too old a snapshot. A stale holder must never commit.
//
// A rival runs at a fixed step while the program stands still, so a seed always gives the same run.
// The test also counts the statements for lists of payments, and shows that it catches wrong fences.
//
// The entities are in src/wallets. In src/jpa, Generator draws the programs, Actor runs them, and
// Referee and Comparison judge them. "make jpa" runs the test.
package jpa
