package jobs

import (
	"baton/cluster/job"
	"baton/controller/api"
)

// headWriter writes the head of the job to /baton/job, one write at a time. Operators change the head too, so each write demands the
// version that was read last.
type headWriter struct {
	env       *Env
	version   int32
	last      job.Head // the last head that was sent to ZooKeeper
	writing   bool
	notBefore api.Millis
	failure   string // why the last write has failed; a conflict is no failure
}

// read notes the version that the watch has delivered. The next write may follow at once.
func (w *headWriter) read(version int32) { w.version, w.notBefore = version, 0 }

// write sends a head, and reports whether it has. It does not during another write, nor in the pause after one, in which the watch
// delivers the new version. It must keep no head for later, because that could undo what an operator has changed meanwhile.
func (w *headWriter) write(h job.Head) (sent bool) {
	if w.writing || w.env.Now < w.notBefore {
		return false
	}
	w.writing, w.last = true, h
	w.env.Write(api.SaveJob{Head: h, Version: w.version}, func(r api.Result) {
		failure := ""
		if r.Outcome == api.Failed {
			failure = r.Reason
			if failure != w.failure {
				w.env.WriteFailed("", "cannot write the job", r)
			}
		}
		w.writing, w.notBefore, w.failure = false, w.env.Now+jobRetryAfter, failure
	})
	return true
}
