package main

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// Lines about the same thing are of one kind, whichever partition, broker or number they name.
func TestReadLog(t *testing.T) {
	path := filepath.Join(t.TempDir(), "broker.log")
	if err := os.WriteFile(path, []byte(`2026-12-24 12:43:03,497 WARN  [ReplicaFetcher replicaId=1, leaderId=3, fetcherId=0] Received UNKNOWN_TOPIC_ID from the leader for partition orders-2. [ReplicaFetcherThread] [ReplicaFetcherThread-0-3]
2026-12-24 12:43:04,497 WARN  [ReplicaFetcher replicaId=2, leaderId=1, fetcherId=0] Received UNKNOWN_TOPIC_ID from the leader for partition __transaction_state-12. [ReplicaFetcherThread] [ReplicaFetcherThread-0-1]
2026-12-24 12:43:05,000 INFO  [Partition s7-a-0 broker=1] nothing [Partition] [x]
java.io.IOException: it belongs to the line above
2026-12-24 12:43:06,000 ERROR Error while reading /dev/shm/baton-week/data/orders-1/0000.log [LogDirFailureChannel] [kafka-scheduler-3]
2026-12-24 12:43:07,000 ERROR Error while reading /dev/shm/baton-week/data-2/s7-b-0/0010.log [LogDirFailureChannel] [kafka-scheduler-4]
`), 0o600); err != nil {
		t.Fatal(err)
	}
	kinds := map[string]int{}
	var first time.Time
	if err := readLog(path, func(at time.Time, kind string) {
		if first.IsZero() {
			first = at
		}
		kinds[kind]++
	}); err != nil {
		t.Fatal(err)
	}
	if len(kinds) != 2 || first.Nanosecond() != 497_000_000 {
		t.Errorf("%v, first at %v", kinds, first)
	}
	for kind, n := range kinds {
		if n != 2 {
			t.Errorf("%d × %s", n, kind)
		}
	}
}
