package kernel

import "baton/controller/api"

// Notifications is the znodes of handled notifications that still have to be deleted.
type Notifications struct {
	base
	handled []string
}

// DeleteNotifications deletes handled notifications. After a failure the next tick tries again, because no event would.
func (ns *Notifications) DeleteNotifications(paths []string) {
	if len(paths) == 0 {
		return
	}
	ns.ctx.Write(api.DeleteNotifications{Paths: paths}, func(r api.Result) {
		if r.Outcome == api.Failed {
			ns.ctx.Note(api.Note{Kind: api.NoteWriteFailed, Broker: -1, Text: "cannot delete handled notifications: " + r.Reason})
			ns.handled = append(ns.handled, paths...)
		}
	})
}

// Tick deletes the znodes again whose deletion has failed.
func (ns *Notifications) Tick() {
	paths := ns.handled
	ns.handled = nil
	ns.DeleteNotifications(paths)
}
