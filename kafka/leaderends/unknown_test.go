package leaderends

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"baton/partition"
	"baton/partition/election"
	"baton/partition/unclean"
)

// A log that has moved to another disk knows only the epochs with records. Its leader answers -1 for later ones.
func TestUnknownEpochEndIsNotOffsetZero(t *testing.T) {
	for _, c := range []struct {
		end  int64
		lost string
	}{{100, "[]"}, {130, "[]"}, {60, "[40 from 60 on]"}, {0, "[100 from 0 on]"}} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(1)
			w.topic("t", led(1, 7))
			w.ends[one], w.spans[one] = 100, []unclean.Span{{Epoch: 7, Start: 0}}
			var lost []string
			w.lost = func(_ partition.ID, _ int32, offset, records int64) {
				lost = append(lost, fmt.Sprintf("%d from %d on", records, offset))
			}
			w.sampling(t, Settings{Interval: often, PerSecond: 1000}, func(s *Sampler) {
				s.Moved(one, state(1, 7), state(1, 9))
				w.set(func() { w.ends[one], w.spans[one] = c.end, nil })
				w.topic("t", led(1, 9))
				time.Sleep(3 * often)
				synctest.Wait()
				if got := s.Committed(one); got == nil || *got != (election.HighWatermark{End: c.end, Epoch: 9}) {
					t.Errorf("end %d: the high watermark is %+v", c.end, got)
				}
				// A replica with all records, whose last one is of an older epoch, loses none.
				s.Moved(one, state(1, 9), state(-1, 10))
				whole := unclean.Candidate{ID: 2, Log: &election.Log{End: c.end, Last: election.KnownEpoch(7)}}
				if loss := unclean.EstimateLoss(whole, nil, s.Lost(one)); loss.Min != 0 {
					t.Errorf("end %d: an election would lose %v", c.end, loss)
				}
			})
			if fmt.Sprint(lost) != c.lost {
				t.Errorf("end %d: lost %v, want %s", c.end, lost, c.lost)
			}
		})
	}
}
