// Package operate has the commands of ticket for those who run a server or cluster: status, doctor, member,
// force-release, replace-store and upgrade. Package checkup judges what status and doctor collect.
package operate
