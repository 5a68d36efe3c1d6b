package znode

import "baton/zkstore/jute"

// Older reports that a read with this mzxid came from a server that is behind an earlier read. A znode that is missing or refused has mzxid
// 0, and is never older.
func Older(mzxid, earlier int64) bool { return mzxid != 0 && mzxid < earlier }

// Content decodes a znode. It returns the zero value if that does not exist, and an error if it was refused or is invalid.
func Content[T any](n jute.Znode, decode func([]byte) (T, error)) (v T, err error) {
	if !n.Exists || n.Refused != nil {
		return v, n.Refused
	}
	return decode(n.Data)
}
