package credentials

import "time"

const (
	// fileMaxBytes is the largest file that is read: a chain of certificates is a
	// few KiB.
	fileMaxBytes = 256 << 10

	// secretsMax bounds the secrets in a file: each costs a few hashes per handshake,
	// and a rotation needs only two secrets.
	secretsMax = 16

	// namedSecretsMax bounds the secrets in a rights file, for the same cost.
	namedSecretsMax = 256

	// nameMaxCharacters take at most 240 bytes, which the log stores whole.
	nameMaxCharacters = 60

	// pollInterval is how often the files are read. Two polls must agree on a change, so
	// that a half-written file is not loaded.
	pollInterval = time.Second

	// A rejected file revokes the secrets that it lacks once so many polls have found it unchanged. One that looks half written
	// gets longer, since "COMMAND >FILE" leaves the file empty for as long as the command takes to fetch the secrets.
	revokePolls     = 3
	unfinishedPolls = 30

	// expiryWarning is how long before a server's certificate expires the warnings start. That for a
	// CA is longer, because a new CA must first reach every client.
	expiryWarning   = 14 * 24 * time.Hour
	caExpiryWarning = 30 * 24 * time.Hour

	// expiryWarningDivisor limits the warnings to the last quarter of a certificate's lifetime.
	// Tools that renew short-lived certificates usually do so while a third or more is left.
	expiryWarningDivisor = 4

	expiryWarningInterval = 24 * time.Hour
)

// forbiddenMode are the permissions that a private file must not have: any for others,
// and write for the group.
const forbiddenMode = 0o027
