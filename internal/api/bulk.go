package api

// BulkPreview is the response to GET /locks/bulk-release. A key set counts as one grant.
type BulkPreview struct {
	// UpTo is the highest token so far. Given to the POST, it spares every later grant.
	UpTo uint64 `json:"up_to,string"`
	// Grants would be ended. Names counts them by the name of the holder's secret, which may be empty.
	Grants int            `json:"grants"`
	Names  map[string]int `json:"names"`
	// OtherKeys lack the prefix, but would be freed because they are in a set with a key that has it.
	OtherKeys int `json:"other_keys"`
	// Denied are the selected grants that the caller may see, but not end.
	Denied int `json:"denied"`
	// Oldest are the first ten of the Grants.
	Oldest []Lock `json:"oldest"`
}

// BulkProgress is one line of the response to POST /locks/bulk-release. The last line has Done or
// Error, unless the connection breaks.
type BulkProgress struct {
	Released int    `json:"released"`
	Denied   int    `json:"denied"`
	Done     bool   `json:"done"`
	Error    string `json:"error,omitzero"`
}
