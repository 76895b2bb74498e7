package transport

import (
	"errors"
	"fmt"

	"ticketing/internal/logqueue"
	"ticketing/internal/memberaddr"
	"ticketing/proto/peer"
)

// joinAudit writes the audit lines for one visitor. A visitor repeats its request until it is
// done, and gets one line for all of that.
type joinAudit struct {
	log  *logqueue.Logger
	by   string            // the visitor's address
	open *peer.JoinRequest // has its line, and is neither done nor refused; nil: none
}

func (j *joinAudit) covers(r *peer.JoinRequest) bool {
	return r != nil && j.open != nil && *r == *j.open
}

// begin writes the line for r. After an error, r must not be carried out.
func (j *joinAudit) begin(r *peer.JoinRequest) error {
	j.abandon()
	err := j.log.Audit(logqueue.MemberChange, j.attrs(r)...)
	if err == nil {
		j.open = r
	}
	return err
}

// follow notes the answer to the open request.
func (j *joinAudit) follow(a *peer.Answer) {
	switch {
	case a.Refusal != "":
		j.log.Retract(logqueue.MemberChange, errors.New(a.Refusal), j.attrs(j.open)...)
		j.open = nil
	case a.Node != 0:
		j.open = nil
	}
}

// abandon says that the outcome of the open request, if there is one, is not known here.
func (j *joinAudit) abandon() {
	if j.open != nil {
		j.log.Unfinished(logqueue.MemberChange, errors.New("the joiner no longer asks this node"), j.attrs(j.open)...)
		j.open = nil
	}
}

// attrs uses the words of "ticketd join".
func (j *joinAudit) attrs(r *peer.JoinRequest) []any {
	request := "join --address " + memberaddr.Format(r.Addresses)
	if r.Replaces != 0 {
		request += fmt.Sprint(" --replaces ", r.Replaces)
	}
	return []any{"request", request, "store", fmt.Sprintf("%x", r.Store[:]), "by", j.by}
}
