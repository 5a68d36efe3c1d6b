package jobs

import "baton/cluster/job"

// Nothing in a configuration shows which tool has set it. So the job's head records the brokers and rates (OwnRates, OwnMoveRates) before
// throttles.go writes them, and drops them after their removal. The next Baton, or a cancellation without one, tells the job's throttles
// from those of other tools by this record.

// isRecorded reports whether the next Baton would know that the job has throttles for a broker, and these rates. A head that is being
// written has to have them, too. No rate or entry is written before that.
func (sj *storedJob) isRecorded(broker int32, rates ...int64) bool {
	return sj.OwnRates.Cover(broker, rates...) && (sj.sent == nil || sj.sentOver != sj.head.version || sj.sent.Cover(broker, rates...))
}

// isMoveRecorded is isRecorded for the rates of moves.
func (sj *storedJob) isMoveRecorded(broker int32, rates ...int64) bool {
	return sj.OwnMoveRates.Cover(broker, rates...) &&
		(sj.sent == nil || sj.sentOver != sj.head.version || sj.sentMoves.Cover(broker, rates...))
}

// saveRates writes the record if the head may be written now.
func (sj *storedJob) saveRates(rates, moves job.Rates) {
	h := sj.Head
	h.OwnRates, h.OwnMoveRates = rates, moves
	if sj.saveHead(h) {
		sj.sent, sj.sentMoves, sj.sentOver = rates, moves, sj.head.version
	}
}

// recordRates keeps the job's OwnRates up to date: it adds what is about to be written, and drops the brokers without throttles.
// writeDue calls it in each round of an open job, once the settings are read, unless the job keeps the operator's throttles. saveHead
// may do nothing, so a later round repeats it. A broker without rates has to stay while it has entries, because job.Job.Throttles finds
// those only for recorded brokers. OwnRates must not become nil, which stands for an older release. A hand-back waits until the record is
// empty.
func (ts *jobThrottles) recordRates(ws *jobWaits) {
	rates, moves, disowns := ts.ratesToRecord()
	current := !disowns && ts.job.OwnRates != nil && len(rates) == len(ts.job.OwnRates) && len(moves) == len(ts.job.OwnMoveRates)
	for b := range moves {
		current = current && ts.job.isMoveRecorded(b, moves[b]...)
	}
	for b := range rates {
		current = current && ts.job.isRecorded(b, rates[b]...)
	}
	if current {
		return
	}
	ts.job.saveRates(rates, moves)
	if ts.job.head.failure != "" {
		ws.reportWait(job.WaitWrite, true, nil, "no throttle is set while the job cannot be written: %s", ts.job.head.failure)
	}
}

// ratesToRecord returns, by broker, the rates for copies and for moves that the job has set or is about to set. disowns reports that the
// record has to lose a broker's rates, because another tool has set one there that the next Baton could take for the job's.
func (ts *jobThrottles) ratesToRecord() (rates, moves job.Rates, disowns bool) {
	rates, moves = job.Rates{}, job.Rates{}
	for _, t := range ts.open {
		for _, r := range t.Own {
			if rates[r.Broker] == nil {
				rates[r.Broker] = []int64{}
			}
		}
		if t.Moves {
			moves[t.Broker] = withRates(t.OwnRates, t.Rate)
		} else if t.Topic == "" {
			rates[t.Broker] = t.OwnRates
			if !ts.hasForeignRate(t.Broker) {
				rates[t.Broker] = withRates(t.OwnRates, t.Rate)
			} else if ts.job.IsUsualRate(ts.configs().Quota(job.Follower, t.Broker)) && !t.writing {
				rates[t.Broker], disowns = []int64{}, disowns || len(ts.job.OwnRates[t.Broker]) > 0
			}
		}
	}
	return rates, moves, disowns
}
