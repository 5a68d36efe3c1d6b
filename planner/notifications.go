package planner

// notifications is the znodes of handled notifications that still have to be deleted.
type notifications struct {
	base
	handled []string
}

// deleteNotifications deletes handled notifications. After a failure the next tick tries again, because no event would.
func (ns *notifications) deleteNotifications(paths []string) {
	if len(paths) == 0 {
		return
	}
	ns.m.write(DeleteNotifications{Paths: paths}, func(r Result) {
		if r.Outcome == Failed {
			ns.m.note(Note{Kind: NoteWriteFailed, Broker: -1, Text: "cannot delete handled notifications: " + r.Reason})
			ns.handled = append(ns.handled, paths...)
		}
	})
}

// tick deletes the znodes again whose deletion has failed.
func (ns *notifications) tick() {
	paths := ns.handled
	ns.handled = nil
	ns.deleteNotifications(paths)
}
