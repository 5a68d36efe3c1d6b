package cluster

import (
	"maps"
	"slices"

	"baton/cluster/brokerstate"
)

// brokerInfo is everything that the image knows about one broker id.
type brokerInfo struct {
	broker       *Broker // nil: not registered
	registeredAt int64   // registration count of the image when this broker epoch was added
	shuttingDown bool    // in a controlled shutdown; reset when the broker registers again
	suspected    bool    // accepts no connections, although it is registered; reset when the registration ends
	unreadable   bool    // registered, but the registration has never been readable; see partition.Unreadable
	forgotten    bool    // an operator has said that it will not return; see forgotten.go
	baton        bool    // the id belongs or has belonged to a Baton

	marks brokerstate.State // see Image.Mark
}

// brokerTable maps ids to brokers. It is used for every replica of every partition, so small ids, which are the usual
// case, are found by index.
type brokerTable struct {
	byID   map[int32]*brokerInfo
	lowIDs []*brokerInfo // the entries of byID with ids from 0 to maxLowIDs-1
}

const maxLowIDs = 1 << 12

var unknownBroker brokerInfo

// get returns the entry of an id. The caller must not change it.
func (s *brokerTable) get(id int32) *brokerInfo {
	m := (*brokerInfo)(nil)
	if uint32(id) < uint32(len(s.lowIDs)) {
		m = s.lowIDs[id]
	} else if id >= maxLowIDs {
		m = s.byID[id]
	}
	if m == nil {
		return &unknownBroker
	}
	return m
}

// getOrCreate returns the entry of an id for changing it.
func (s *brokerTable) getOrCreate(id int32) *brokerInfo {
	if m := s.byID[id]; m != nil {
		return m
	}
	m := &brokerInfo{}
	if s.byID == nil {
		s.byID = map[int32]*brokerInfo{}
	}
	s.byID[id] = m
	if id >= 0 && id < maxLowIDs {
		if n := int(id) + 1 - len(s.lowIDs); n > 0 {
			s.lowIDs = append(s.lowIDs, make([]*brokerInfo, n)...)
		}
		s.lowIDs[id] = m
	}
	return m
}

// ids returns the sorted ids of all entries for which is returns true.
func (s *brokerTable) ids(is func(*brokerInfo) bool) []int32 {
	out := make([]int32, 0, len(s.byID))
	for id, m := range s.byID {
		if is(m) {
			out = append(out, id)
		}
	}
	slices.Sort(out)
	return out
}

func (s *brokerTable) clone() brokerTable {
	var out brokerTable
	for id := range maps.Keys(s.byID) {
		*out.getOrCreate(id) = *s.byID[id]
	}
	return out
}
