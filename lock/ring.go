package lock

// ring is the history of rules 3: the last HistoryMax notable ends.
type ring struct {
	records []endRecord
	oldest  int // index in records
	digest  uint64
}

// endRecord is an End that costs no allocation and no hash until somebody lists it.
type endRecord struct {
	End    // without Key, and with a request's number as Owner
	key    []byte
	origin origin
	digest uint64
}

// at returns the ith oldest record.
func (h *ring) at(i int) *endRecord { return &h.records[(h.oldest+i)%len(h.records)] }

func (h *ring) add(end *End, key []byte, o origin) {
	if len(h.records) < HistoryMax {
		if len(h.records) == cap(h.records) { // append would grow it far beyond HistoryMax
			h.records = append(make([]endRecord, 0, min(2*len(h.records)+1, HistoryMax)), h.records...)
		}
		h.records = append(h.records, endRecord{})
	} else {
		h.oldest = (h.oldest + 1) % HistoryMax
	}
	r := h.at(len(h.records) - 1)
	h.digest -= r.digest
	r.End, r.key, r.origin = *end, append(r.key[:0], key...), o
	r.digest = endDigest(r, end.ID)
	h.digest += r.digest
}

// listed returns the record as others may see it. Rules 3 do not date a grant, so an outage
// during the hold makes its beginning look later than it was.
func (r *endRecord) listed() End {
	end := r.End
	end.Key, end.Owner = string(r.key), publicOwner(r.Owner, r.origin)
	if end.UnixNanos != 0 {
		end.GrantedUnixNanos = end.UnixNanos - int64(end.Ended-end.Granted)
	}
	return end
}
