package replication

import "fmt"

// The largest bounds. They keep a state small, because millions of them are in a map.
const (
	MaxReplicas = 4
	MaxRecords  = 4
)

// Log has the leader epoch of each record. An epoch has one leader, so two logs that have the same epoch at an offset are equal up to it.
type Log struct {
	End    int8
	Epochs [MaxRecords]int8
}

func (l Log) appended(epoch int8) Log {
	l.Epochs[l.End] = epoch
	l.End++
	return l
}

func (l Log) upTo(end int8) Log {
	clear(l.Epochs[end:])
	l.End = end
	return l
}

// sharedWith returns how many records two logs have in common. A follower truncates its log there (KIP-101, KIP-279).
func (l Log) sharedWith(other Log) (n int8) {
	for n < l.End && n < other.End && l.Epochs[n] == other.Epochs[n] {
		n++
	}
	return n
}

// Replica is one replica with its log.
type Replica struct {
	Log
	Start, HighWatermark int8
	InSync, Offline      bool
}

// truncated returns the replica with a shorter log. A broker never has a high watermark beyond the end of its log.
func (r Replica) truncated(end int8) Replica {
	r.Log, r.HighWatermark = r.upTo(end), min(r.HighWatermark, end)
	return r
}

// number is different for any two replicas that differ.
func (r Replica) number() (n uint64) {
	for _, v := range [...]int8{r.End, r.Start, r.HighWatermark, r.Epochs[0], r.Epochs[1], r.Epochs[2], r.Epochs[3]} {
		n = n<<4 | uint64(v)
	}
	for _, flag := range [...]bool{r.InSync, r.Offline} {
		if n <<= 1; flag {
			n++
		}
	}
	return n
}

func (r Replica) String() string {
	text := fmt.Sprintf("epochs %v from offset %d, high watermark %d", r.Epochs[r.Start:r.End], r.Start, r.HighWatermark)
	if r.Offline {
		text = "offline"
	}
	if r.InSync {
		text += ", in sync"
	}
	return text
}
