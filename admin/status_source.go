package admin

import (
	"context"
	"net/http"
	"time"

	"baton/internal/phrase"
)

// ClusterReader is the part of a Node that reads the cluster from ZooKeeper while it is not the active controller.
type ClusterReader interface {
	// AddCluster adds what ZooKeeper shows to a status of this Node, and sets its Source.
	AddCluster(ctx context.Context, st *Status) error
}

const (
	pathActiveStatus = PathStatus + "?active=true"
	// activeStatusWait is how long a standby waits for the status of the active Baton before it reads ZooKeeper.
	activeStatusWait = 4 * time.Second
)

// status returns the status of this Baton, or with ?active=true that of the active one.
func (s *Server) status(w http.ResponseWriter, r *http.Request) {
	if r.URL.Query().Get("active") == "true" {
		byActive((*Server).ownStatus)(s, w, r)
		return
	}
	st, err := s.node.Status(r.Context())
	if err == nil && st.Instance.Role != RoleActive {
		st = s.withCluster(r, st)
	}
	writeResult(w, st, err)
}

func (s *Server) ownStatus(w http.ResponseWriter, r *http.Request) {
	st, err := s.node.Status(r.Context())
	writeResult(w, st, err)
}

// withCluster completes the status of a Baton that is not active.
func (s *Server) withCluster(r *http.Request, st Status) Status {
	active, other, err := fetchOther[Status](r.Context(), s, r, pathActiveStatus, activeStatusWait)
	switch {
	case !other:
		st.SourceWhy = "no Baton is the active controller"
	case err != nil:
		st.SourceWhy = err.Error()
	case active.Counts == nil:
		st.SourceWhy = "the active Baton is loading the cluster, or its event loop does not respond"
	default:
		return seenFrom(st, active)
	}
	if err := s.node.AddCluster(r.Context(), &st); err != nil {
		st.Source, st.SourceWhy = SourceUnknown, err.Error()
	}
	return st
}

// seenFrom returns the status of the active Baton as a standby shows it. It names what is about the standby, so that all other fields,
// including future ones, are the active Baton's.
func seenFrom(standby, active Status) Status {
	out := active
	out.Instance, out.ZooKeeper, out.Image = standby.Instance, standby.ZooKeeper, standby.Image
	out.LimitedListeners, out.ListenerAccess, out.Alarms = standby.LimitedListeners, standby.ListenerAccess, standby.Alarms
	for _, a := range active.Alarms {
		a.Text = phrase.Baton(active.Instance.ID, active.Instance.Name) + ": " + a.Text
		out.Alarms = append(out.Alarms, a)
	}
	return out
}
