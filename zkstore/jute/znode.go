package jute

// Znode is a znode that was read.
type Znode struct {
	Data   []byte
	Stat   Stat
	Exists bool
	// Refused is the error of a server that does not return the znode, usually because of its ACL. The znode then exists, without Data
	// and Stat. Only the client's OrRefused and BulkReader set it; its other reads return that error.
	Refused error
}
