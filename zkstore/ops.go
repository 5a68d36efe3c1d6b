package zkstore

import (
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
)

func (s *Session) opCreate(path string, data []byte, flags int32) jute.MultiOp {
	return jute.MultiOp{Op: jute.OpCreate, Request: &jute.CreateRequest{Path: s.abs(path), Data: data, ACL: s.aclOf(path), Flags: flags}}
}

func (s *Session) opSet(path string, data []byte, version int32) jute.MultiOp {
	return jute.MultiOp{Op: jute.OpSetData, Request: &jute.SetDataRequest{Path: s.abs(path), Data: data, Version: version}}
}

// opPut writes a znode if it is still as it was read.
func (s *Session) opPut(path string, read znode, data []byte) jute.MultiOp {
	if read.Exists {
		return s.opSet(path, data, read.Stat.Version)
	}
	return s.opCreate(path, data, 0)
}

func (s *Session) opDelete(path string, version int32) jute.MultiOp {
	return jute.MultiOp{Op: jute.OpDelete, Request: &jute.PathVersionRequest{Path: s.abs(path), Version: version}}
}

func (s *Session) opCheck(path string, version int32) jute.MultiOp {
	return jute.MultiOp{Op: jute.OpCheck, Request: &jute.PathVersionRequest{Path: s.abs(path), Version: version}}
}

// setState replaces a state znode. It is encoded without making its path and its content first.
type setState struct {
	jute.Record // only Append is used
	chroot      string
	*stateItem
}

// Append writes a jute.SetDataRequest.
func (s *setState) Append(b []byte) []byte {
	at := len(b)
	b = client.WithLength(appendStatePath(jute.AppendInt(b, 0), s.chroot, s.id), at)
	at = len(b)
	b = client.WithLength(appendState(jute.AppendInt(b, 0), s.state), at)
	return jute.AppendInt(b, int32(s.state.PartitionEpoch))
}
