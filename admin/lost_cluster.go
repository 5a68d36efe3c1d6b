package admin

// A Baton that remembers the cluster writes nothing into a ZooKeeper that has lost it. One that remembers nothing registers there. So the
// first one reads that registration, and tells the second one directly.

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"time"

	"baton/analysis/verdict"
)

// PathLostCluster is the path to which a Baton sends a LostCluster.
const PathLostCluster = "/api/v1/lost-cluster"

// LostCluster is a cluster that ZooKeeper no longer has. It names no topic, because any client can register in an empty ZooKeeper.
type LostCluster struct {
	ID       string    `json:"id"`
	Seen     time.Time `json:"seen"`              // when ZooKeeper last had it
	Restored time.Time `json:"restored,omitzero"` // when it was last restored before that
	Topics   int       `json:"topics"`
	Brokers  []int32   `json:"brokers,omitempty"`
	// Backups has the newest backup of each Baton.
	Backups []verdict.Backup `json:"backups,omitempty"`
}

// hearOfLoss accepts any signer. Only a client that has read this Baton's key in ZooKeeper can sign for it.
func (s *Server) hearOfLoss(w http.ResponseWriter, r *http.Request) {
	var lost LostCluster
	if s.signerOf(r) == "" {
		writeError(w, http.StatusForbidden, Refused("%s is only for other Batons", PathLostCluster))
	} else if err := json.NewDecoder(r.Body).Decode(&lost); err != nil {
		writeError(w, http.StatusBadRequest, Usage("invalid request: %w", err))
	} else {
		s.node.HearOfLoss(lost)
		writeJSON(w, http.StatusOK, struct{}{})
	}
}

// TellOfLoss tells the peer which cluster its ZooKeeper has lost.
func (p *Peer) TellOfLoss(ctx context.Context, lost LostCluster) error {
	text, err := json.Marshal(lost)
	if err != nil {
		return err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+p.addr+PathLostCluster, bytes.NewReader(text))
	if err != nil {
		return err
	}
	resp, err := p.http.Do(r)
	if err != nil {
		return err
	}
	defer closeBody(resp)
	if resp.StatusCode != http.StatusOK {
		return p.errorOf(resp)
	}
	return nil
}
