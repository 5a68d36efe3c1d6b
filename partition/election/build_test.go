package election

import "baton/isr"

// This file builds the input of the rules fact by fact. The helpers of rules_test.go begin with a usual outage instead.

// restarted returns a partition whose in-sync replicas have all restarted. No sample is known, and no wait has ended.
func restarted(replicas ...Replica) Partition {
	p := Partition{Replicas: replicas, KafkasLeader: isr.NoLeader, Ends: Deadlines{ShortWait: Never, LongWait: Never, CleanOnly: Never}}
	for _, r := range replicas {
		if r.InSync {
			p.ISR = append(p.ISR, r.ID)
		}
	}
	return p
}

func (p Partition) committed(c *HighWatermark) Partition { p.Committed = c; return p }
func (p Partition) minISR(n int) Partition               { p.MinISR = n; return p }
func (p Partition) afterShortWait() Partition            { p.Ends.ShortWait = p.Now; return p }
func (p Partition) afterLongWait() Partition             { p.Ends.LongWait = p.Now; return p }
func (p Partition) unclean() Partition                   { p.Ends.CleanOnly = p.Now; return p }
func (p Partition) lostRecords() Partition               { p.LostRecords = true; return p }
func (p Partition) kafkaElects(id int32) Partition       { p.KafkasLeader = id; return p }

// replica returns an offline replica.
func replica(id int32, inSync bool) Replica {
	return Replica{ReplicaLog: ReplicaLog{ID: id, InSync: inSync}, Status: Offline, Until: Never}
}

func inISR(id int32) Replica    { return replica(id, true) }
func outOfISR(id int32) Replica { return replica(id, false) }

func (r Replica) has(l *Log) Replica             { r.Log, r.Status = *l, Measured; return r }
func (r Replica) had(l *Log) Replica             { r.Had = l; return r }
func (r Replica) is(s Status) Replica            { r.Status = s; return r }
func (r Replica) joining() Replica               { r.Joining = true; return r }
func (r Replica) copied(kind Copy) Replica       { r.Copy = kind; return r }
func (r Replica) blank() Replica                 { r.Blank = true; return r }
func (r Replica) mayHaveMore() Replica           { r.MayHaveMore = true; return r }
func (r Replica) limit(c *HighWatermark) Replica { r.Limit = c; return r }
func (r Replica) forgotten() Replica             { r.Forgotten = true; return r }

func logTo(end int64, epoch int32) *Log { return &Log{End: end, Last: KnownEpoch(epoch)} }
