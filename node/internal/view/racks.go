package view

import (
	"context"

	"baton/node/internal/session"
	"baton/snapshot"
	"baton/zkstore"
)

// addLastRacks gives the offline brokers their racks: those that this process has seen, or else those in /baton/hosts. s may be nil.
func (vw *View) addLastRacks(ctx context.Context, s session.Session, d *snapshot.Document) {
	var stored map[int32]zkstore.Host
	if len(d.Away) > 0 && s != nil && d.Doubt == "" {
		ctx, cancel := context.WithTimeout(ctx, session.Patience)
		defer cancel()
		stored, _ = s.ReadHosts(ctx) // the verdict reports an unreadable znode, and a proposal names the racks that it lacks
	}
	seen := vw.Brokers.Hosts()
	for i := range d.Away {
		a := &d.Away[i]
		a.Rack = stored[a.ID].Rack
		if h, ok := seen[a.ID]; ok {
			a.Rack = h.Rack
		}
	}
}
