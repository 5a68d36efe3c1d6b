package admin

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"baton/analysis/snapshot"
)

type busyNode struct {
	*fakeNode
	until time.Time
}

func (n busyNode) Busy() bool { return time.Now().Before(n.until) }

func TestViewersWaitForElectionsAndShareAPreview(t *testing.T) {
	for busy, want := range map[time.Duration]time.Duration{0: 0, time.Second: time.Second, time.Hour: calmWait} {
		synctest.Test(t, func(t *testing.T) {
			n, begun := exampleNode(), time.Now()
			var copies []time.Duration
			read := n.snapshot
			n.snapshot = func(topics []string) (*snapshot.Document, error) {
				copies = append(copies, time.Since(begun))
				return read(topics)
			}
			h := localHandler(busyNode{n, begun.Add(busy)}, Options{})
			for i := range 20 {
				if code, body := get(t, h, fmt.Sprint(PathPreview, "/balance?share=", i)); code != http.StatusOK {
					t.Fatal(body)
				}
			}
			if len(copies) != 1 || copies[0] != want {
				t.Errorf("busy for %v: the cluster was copied after %v", busy, copies)
			}
		})
	}
}
