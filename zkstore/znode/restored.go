package znode

import "time"

// LastRestore is the content of /baton/last-restore. Unlike /baton/restored, it stays, so that a Baton that was offline does not take the
// same restore for a new one.
type LastRestore struct {
	When      time.Time `json:"when"`
	ClusterID string    `json:"cluster_id"`
	Saved     time.Time `json:"saved,omitzero"` // as in Restored
}

// Restored is the content of /baton/restored. While that exists, brokers may have logs that are newer than what ZooKeeper says of them.
// Another restore replaces the znode, so its czxid tells what is from the backup: each znode with a lower mzxid.
type Restored struct {
	When time.Time `json:"when"` // when ZooKeeper was restored, or when a Baton has noticed it
	// Saved is when the copy was saved that `restore` has used. It is zero if ZooKeeper has returned with older files of its own.
	Saved time.Time `json:"saved,omitzero"`
	// Brokers may have logs, even if no assignment names them: they were registered at the copy, or when a Baton last saw the cluster.
	Brokers []int32 `json:"brokers,omitempty"`
	// Progress is absent until a Baton has been active.
	Progress *RestoreProgress `json:"progress,omitempty"`
	// Zxid is the czxid of the znode.
	Zxid int64 `json:"-"`
}

// KeptRunning is the content of /baton/kept-running. A broker skips each notification about ACLs and settings whose sequence number it has
// had, and a restore sets these numbers back. So the brokers that ran before it have to restart.
type KeptRunning struct {
	When    time.Time        `json:"when"`    // as in Restored
	Brokers map[int32]string `json:"brokers"` // the addresses of their inter-broker listeners
}

// RestoreProgress is how far active Batons have come since a restore; see api.Restore.
type RestoreProgress struct {
	Proved  bool     `json:"proved,omitempty"`
	Cleared []int32  `json:"cleared,omitempty"`
	Late    []int32  `json:"late,omitempty"`
	Orders  []string `json:"orders,omitempty"`
}
