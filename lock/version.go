//go:build !nextrules

package lock

// Version is the newest version of the rules that this program knows: of the
// table's commands, their effects, and its snapshots. Table.Version is the active
// one. docs/STORAGE.md lists them.
const Version = 2
