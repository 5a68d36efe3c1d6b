package api

import (
	"fmt"

	"baton/cluster/news"
	"baton/partition"
	"baton/partition/loss"
)

// NoteKind is the kind of a Note.
type NoteKind string

// Kinds of notes. The executor logs and counts them.
const (
	NoteElection    NoteKind = "election"       // a committed change of leader or ISR that the controller has decided
	NoteISRChange   NoteKind = "isr-change"     // a committed change of the ISR that a leader has requested by AlterPartition
	NoteRefused     NoteKind = "refused"        // items of an AlterPartition request that were rejected
	NoteBroker      NoteKind = "broker"         // a broker registered, restarted, changed its address, shuts down or went offline
	NoteTopic       NoteKind = "topic"          // a topic was created, extended, repaired, marked for deletion or deleted
	NoteBad         NoteKind = "bad-znode"      // a znode that cannot be parsed
	NoteTold        NoteKind = "told"           // a broker rejected a request, or partitions in it
	NoteAlarm       NoteKind = "alarm"          // an operator should look
	NoteDirectory   NoteKind = "log-directory"  // a replica went offline with its log directory, or is online again
	NoteWriteFailed NoteKind = "write-failed"   // a write that was not applied; it is tried again later
	NoteConflict    NoteKind = "conflict"       // a write that found another version; the partition was decided again
	NoteNoElection  NoteKind = "not-elected"    // a requested election that has elected no leader
	NoteElections   NoteKind = "elections"      // the results of requested elections, or why preferred leaders are elected
	NoteRescue      NoteKind = "recovery"       // why unclean.recovery.strategy has not elected a leader yet
	NoteReturned    NoteKind = "returned"       // what an election has lost, found when a replica returned that it had passed over
	NoteUnmade      NoteKind = "unmade"         // an election that was recorded as a loss has not taken place
	NoteAllCompared NoteKind = "all-compared"   // no log of a broker awaits a comparison any more
	NoteShortLog    NoteKind = "short-log"      // a log has lost records, so its outage is a possible loss
	NoteGap         NoteKind = "log-start"      // a replica lacks its oldest records, or no longer does
	NoteGapLost     NoteKind = "log-start-lost" // a replica without its oldest records has become the leader, or may have led
	NoteJob         NoteKind = "job"            // a job starts, continues, waits or ends, or a step is skipped or taken back
)

// GaveUp says why an election has not compared all logs.
type GaveUp uint8

// The reasons.
const (
	GaveUpMeasuring GaveUp = iota + 1 // the logs cannot be measured
	GaveUpWaiting                     // the wait for replicas has ended
)

// Note is something to log, count or write to the journal. Decisions never depend on it.
type Note struct {
	Kind      NoteKind
	Text      string
	Partition partition.ID // the partition that the note is about, if any
	Broker    int32        // the broker that the note is about, else -1
	Strategy  partition.Strategy
	From, To  partition.State // NoteElection, NoteISRChange: the state before and after the change
	Reason    string          // why the controller has made the change; such notes have no Text
	Refused   map[string]int  // number of items, by the error's name
	Decision  *Decision       // NoteElection: what was decided, and why
	Returned  *Returned       // NoteReturned: the replica that returned, and what was lost
	Outage    *loss.Outage    // NoteShortLog: which outage it is
	Gap       *partition.Gap  // NoteGapLost: the records that are lost
	Offline   bool            // NoteAlarm: the alarm ends when the partition has a leader
	Stuck     bool            // NoteAlarm: the alarm lasts as long as Stats.Stuck lists the replica
	Removed   bool            // NoteAlarm: the alarm lasts as long as Stats.Removed lists the topic
	OtherID   bool            // NoteAlarm: a broker rejects a topic id; NoteBroker: all these alarms end
	GaveUp    GaveUp          // NoteAlarm: how a comparison of logs has ended early, if it has
	Deleted   bool            // NoteTopic: the topic no longer exists
	Took      Millis          // NoteSuspectReplaced: the time since the broker closed its connection
	About     *news.About     // what Text means, for the journal
}

// Line returns the text for the operator. That of an election is formatted only when it is needed, because a broker failure causes one
// election for each partition of the broker.
func (n *Note) Line() string {
	if n.Text != "" {
		return n.Text
	}
	return fmt.Sprintf("%v: %s: %v", n.Partition, n.Reason, n.To.LeaderAndISR)
}
