package jobs

import "baton/cluster/job"

// Nothing in a configuration shows which tool has set it. So the job's head records the brokers and rates (OwnRates, OwnMoveRates) before
// throttles.go writes them, and drops them after their removal. The next Baton, or a cancellation without one, tells the job's throttles
// from those of other tools by this record.

// isRecorded reports whether the next Baton would know that the job has throttles for a broker, and these rates. A head that is being
// written has to have them, too. No rate or entry is written before that.
func (js *Jobs) isRecorded(broker int32, rates ...int64) bool {
	ts := &js.throttles
	return js.job.OwnRates.Cover(broker, rates...) && (ts.sent == nil || ts.sentOver != js.head.version || ts.sent.Cover(broker, rates...))
}

// isMoveRecorded is isRecorded for the rates of moves.
func (js *Jobs) isMoveRecorded(broker int32, rates ...int64) bool {
	ts := &js.throttles
	return js.job.OwnMoveRates.Cover(broker, rates...) &&
		(ts.sent == nil || ts.sentOver != js.head.version || ts.sentMoves.Cover(broker, rates...))
}

// recordRates keeps the job's OwnRates up to date: it adds what is about to be written, and drops the brokers without throttles.
// writeThrottles calls it in each round of an open job, once the settings are read, unless the job keeps the operator's throttles. saveHead
// may do nothing, so a later round repeats it. A broker without rates has to stay while it has entries, because job.Job.Throttles finds
// those only for recorded brokers. OwnRates must not become nil, which stands for an older release. A hand-back waits until the record is
// empty.
func (js *Jobs) recordRates() {
	rates, moves, disowns := js.ratesToRecord()
	current := !disowns && js.job.OwnRates != nil && len(rates) == len(js.job.OwnRates) && len(moves) == len(js.job.OwnMoveRates)
	for b := range moves {
		current = current && js.isMoveRecorded(b, moves[b]...)
	}
	for b := range rates {
		current = current && js.isRecorded(b, rates[b]...)
	}
	if current {
		return
	}
	h := js.job.Head
	h.OwnRates, h.OwnMoveRates = rates, moves
	if js.saveHead(h) {
		js.throttles.sent, js.throttles.sentMoves, js.throttles.sentOver = rates, moves, js.head.version
	}
	if js.head.failure != "" {
		js.reportWait(job.WaitWrite, true, nil, "no throttle is set while the job cannot be written: %s", js.head.failure)
	}
}

// ratesToRecord returns, by broker, the rates for copies and for moves that the job has set or is about to set. disowns reports that the
// record has to lose a broker's rates, because another tool has set one there that the next Baton could take for the job's.
func (js *Jobs) ratesToRecord() (rates, moves job.Rates, disowns bool) {
	rates, moves = job.Rates{}, job.Rates{}
	for _, t := range js.throttles.open {
		for _, r := range t.Own {
			if rates[r.Broker] == nil {
				rates[r.Broker] = []int64{}
			}
		}
		if t.Moves {
			moves[t.Broker] = withRates(t.OwnRates, t.Rate)
		} else if t.Topic == "" {
			rates[t.Broker] = t.OwnRates
			if !js.throttles.hasForeignRate(t.Broker) {
				rates[t.Broker] = withRates(t.OwnRates, t.Rate)
			} else if js.job.IsUsualRate(js.throttles.configs().Quota(job.Follower, t.Broker)) && !t.writing {
				rates[t.Broker], disowns = []int64{}, disowns || len(js.job.OwnRates[t.Broker]) > 0
			}
		}
	}
	return rates, moves, disowns
}
