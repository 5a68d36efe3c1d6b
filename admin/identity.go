package admin

import (
	"context"
	"errors"
	"net/http"
	"sync"
)

// PathIdentity is the path of the query for a Baton's cluster.
const PathIdentity = "/api/v1/identity"

// Identity says which cluster a Baton belongs to. A Baton answers it without a request to ZooKeeper or to another Baton.
type Identity struct {
	NodeID    int32  `json:"nodeId"`
	ZooKeeper string `json:"zookeeper"`           // zookeeper.connect
	ClusterID string `json:"clusterId,omitempty"` // absent if it has never seen a cluster
	SessionID string `json:"sessionId,omitempty"` // hexadecimal; absent unless it is connected to ZooKeeper
}

func (s *Server) identity(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, s.node.Identity())
}

// Verified returns a client that sends no other request until verify has accepted the Baton's identity.
func (c *Client) Verified(verify func(context.Context, Identity) error) *Client {
	var mu sync.Mutex
	verified := *c
	verified.before = func(ctx context.Context) error {
		id, err := fetch[Identity](ctx, c, PathIdentity)
		if unknown, ok := errors.AsType[*statusError](err); ok && unknown.code == http.StatusNotFound {
			id, err = c.identityByStatus(ctx)
		}
		if err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		return verify(ctx, id)
	}
	return &verified
}

// identityByStatus returns what release 1.0.0 says of itself. It has no PathIdentity, and an upgrade has to hand its role over.
func (c *Client) identityByStatus(ctx context.Context) (Identity, error) {
	st, err := c.Status(ctx)
	id := Identity{NodeID: st.Instance.ID}
	if st.ZooKeeper.Connected {
		id.SessionID = st.ZooKeeper.SessionID
	}
	return id, err
}
