package admin

import "baton/analysis/verdict"

// ZooKeeperServer is a member of the ZooKeeper ensemble, and its response to the command srvr.
type ZooKeeperServer struct {
	Address string `json:"address"`
	Role    string `json:"role,omitempty"` // leader, follower, observer or standalone; empty if unknown
	Version string `json:"version,omitempty"`
	Epoch   int64  `json:"epoch,omitempty"` // of the ensemble's leader; higher after each election
	// The time for a request, since the server has started.
	LatencyMS    float64 `json:"latencyMs"`
	MaxLatencyMS int64   `json:"maxLatencyMs"`
	Error        string  `json:"error,omitempty"`      // why the role is unknown
	Offline      bool    `json:"offline,omitempty"`    // it does not respond
	NotServing   bool    `json:"notServing,omitempty"` // it runs, but is not part of a quorum
	NoName       bool    `json:"noName,omitempty"`     // its name cannot be resolved
	Silent       bool    `json:"silent,omitempty"`     // it is offline, and its host does not answer either
}

// Ensemble returns the servers as a report has them.
func Ensemble(servers []ZooKeeperServer) []verdict.ZooKeeperServer {
	out := make([]verdict.ZooKeeperServer, len(servers))
	for i, s := range servers {
		out[i] = verdict.ZooKeeperServer{Address: s.Address, Role: s.Role, Offline: s.Offline, NotServing: s.NotServing,
			NoName: s.NoName, Silent: s.Silent}
	}
	return out
}
