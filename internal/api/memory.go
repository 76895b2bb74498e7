package api

// Memory is what only a member of a cluster in memory reports.
type Memory struct {
	// Quorum is a majority of all members, however many of them vote now.
	Quorum int `json:"quorum"`
	// SpareVotes is how many voters beyond the quorum this node sees up and not stopping. At 0, one more
	// restart costs all locks. It is negative if this node sees no quorum.
	SpareVotes int `json:"spare_votes"`
	// StopHeldBack says that this node has been told to stop, and waits because that could cost the quorum.
	StopHeldBack bool `json:"stop_held_back"`
	// GivesUpInS is when this node, which has no leader, gives up the cluster and its locks if nothing changes.
	// It is 0 if no such time is set.
	GivesUpInS float64 `json:"gives_up_in_s"`
	// OtherSettingsAt is the address of a member with other settings that keeps contacting this node, or empty.
	// While it runs, the cluster cannot repair itself after a loss.
	OtherSettingsAt string `json:"other_settings_at"`
	// LossesTotal counts the clusters that this process has given up after they had had a leader, and LastLoss
	// is the latest, or nil. A process knows of no loss from before its start.
	LossesTotal uint64 `json:"losses_total"`
	LastLoss    *Loss  `json:"last_loss"`
	// TokensAheadS is by how much the last token is ahead of the seed that this machine's clock gives. Unless
	// it is 0, the loss of all processes could make tokens go back.
	TokensAheadS float64 `json:"tokens_ahead_s"`
}

// Loss is the end of a cluster in memory, and of all its locks.
type Loss struct {
	What string  `json:"what"` // for people; begins in lower case
	AgoS float64 `json:"ago_s"`
}
