package load

import (
	"slices"
	"testing"
	"time"

	"baton/analysis/usage"
	"baton/cluster"
)

func TestMissingAnswerProvesNoFreeSpace(t *testing.T) {
	run(t, nil, func(s *site) {
		m := New(s.monitor.Options)
		for _, round := range []struct {
			name     string
			percents []int64 // of the disks of brokers 1, 2 and 3; 0 if the broker does not answer
			want     []int32
		}{
			{"two are full", []int64{95, 95, 10}, []int32{1, 2}},
			{"a full one restarts", []int64{0, 95, 10}, []int32{1, 2}},
			{"it has space again", []int64{10, 95, 10}, []int32{2}},
			{"all that answer are full", []int64{95, 95, 0}, nil},
		} {
			var asked []cluster.Broker
			var answers []usage.Answer
			for i, percent := range round.percents {
				a := usage.Answer{Broker: int32(i + 1), At: time.Now(), Err: "it has not responded"}
				if percent > 0 {
					a.Err, a.Dirs = "", []usage.Dir{{Path: "/data", TotalBytes: 100e9, UsableBytes: (100 - percent) * 1e9}}
				}
				asked, answers = append(asked, cluster.Broker{ID: a.Broker}), append(answers, a)
			}
			m.publish(m.history.Load().Next(time.Now(), answers), asked)
			if got, _ := m.FullDisks(); !slices.Equal(got, round.want) {
				s.t.Errorf("%s: new partitions avoid %v, want %v", round.name, got, round.want)
			}
		}
	})
}
