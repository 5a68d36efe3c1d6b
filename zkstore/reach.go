package zkstore

import (
	"context"
	"fmt"
)

// Reach says how well a Baton can work with the brokers. Each Baton tests it and writes it into its member znode, so that the active one knows
// which standby could replace it.
type Reach struct {
	// Brokers are the registered brokers to which its last connection and login succeeded, in ascending order.
	Brokers []int32 `json:"brokers,omitempty"`
	// Unfit says why it cannot be the controller: it reaches too few brokers, or they cannot connect to it. Empty: it can.
	Unfit string `json:"unfit,omitempty"`
	// Doubt says why brokers may not be able to connect to it.
	Doubt string `json:"doubt,omitempty"`
	// Batons are other Batons to whose addresses for brokers it cannot connect.
	Batons []int32 `json:"batons,omitempty"`
	// Expires is when the first of its certificates expires, in Unix seconds; 0: it has none.
	Expires int64 `json:"expires,omitempty"`
	// Question is set by an active Baton that has a problem. The others test their connections again, and copy it to Answer.
	Question int64 `json:"question,omitempty"`
	Answer   int64 `json:"answer,omitempty"`
}

// PutMember replaces the content of this Baton's member znode. It does nothing if the znode does not belong to this session any more.
func (s *Session) PutMember(ctx context.Context, m Member) error {
	path, data := idPath(pathBatonMembers, m.ID), encodeMember(m)
	n, err := s.get(ctx, path)
	if err != nil || !s.owns(n) || string(n.data) == string(data) {
		return err
	}
	if _, err := s.replace(ctx, path, n, data); err != nil { // not again: another process has replaced it, or the answer was lost
		return fmt.Errorf("writing %s: %w", path, err)
	}
	return nil
}
