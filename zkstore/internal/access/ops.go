package access

import (
	"baton/zkstore/internal/convert"
	"baton/zkstore/jute"
)

func (tr *Tree) OpCreate(path string, data []byte, flags int32) jute.MultiOp {
	return jute.MultiOp{Op: jute.OpCreate, Request: &jute.CreateRequest{Path: tr.Abs(path), Data: data, ACL: tr.aclOf(path), Flags: flags}}
}

func (tr *Tree) OpSet(path string, data []byte, version int32) jute.MultiOp {
	return jute.MultiOp{Op: jute.OpSetData, Request: &jute.SetDataRequest{Path: tr.Abs(path), Data: data, Version: version}}
}

// OpPut writes a znode if it is still as it was read.
func (tr *Tree) OpPut(path string, read jute.Znode, data []byte) jute.MultiOp {
	if read.Exists {
		return tr.OpSet(path, data, read.Stat.Version)
	}
	return tr.OpCreate(path, data, 0)
}

func (tr *Tree) OpDelete(path string, version int32) jute.MultiOp {
	return jute.MultiOp{Op: jute.OpDelete, Request: &jute.PathVersionRequest{Path: tr.Abs(path), Version: version}}
}

func (tr *Tree) OpCheck(path string, version int32) jute.MultiOp {
	return jute.MultiOp{Op: jute.OpCheck, Request: &jute.PathVersionRequest{Path: tr.Abs(path), Version: version}}
}

func (tr *Tree) OpDeletes(paths []string) []jute.MultiOp {
	return convert.All(paths, func(path string) jute.MultiOp { return tr.OpDelete(path, -1) })
}
