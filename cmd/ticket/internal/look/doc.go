// Package look has the commands of ticket that show locks and change nothing: inspect, locks, waiters, history, top
// and watch. The other commands describe a holder in its words.
package look
