package brokerview

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/analysis/snapshot"
	"baton/internal/phrase"
)

// voterSilence is after how long without having caught up a KRaft controller counts as offline. One that works does so twice a second.
const voterSilence = 5 * time.Second

type voter = kmsg.DescribeQuorumResponseTopicPartitionReplicaState

// readQuorum asks a broker, which passes the request on to the active KRaft controller.
func (v *View) readQuorum(ctx context.Context) *snapshot.Quorum {
	voters, err := v.askVoters(ctx)
	if err == nil {
		return quorumOf(voters)
	}
	q := &snapshot.Quorum{Unknown: phrase.Printable(err.Error())}
	for _, n := range v.Brokers {
		if roles := n.Settings["process.roles"]; n.inKRaftMode() && (roles == "" || strings.Contains(roles, "controller")) {
			q.Voters = append(q.Voters, n.ID)
		}
	}
	return q
}

func (v *View) askVoters(ctx context.Context) ([]voter, error) {
	if v.from.moves == nil { // this request would wait as long, or be denied as well
		return nil, v.from.movesErr
	}
	ctx, cancel := briefly(ctx)
	defer cancel()
	c, err := v.reader.connect(ctx, v.from.Addr())
	if err != nil {
		return nil, err
	}
	defer c.Close()
	resp, err := ask[*kmsg.DescribeQuorumResponse](ctx, c, v.from, &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{
		{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}})
	if err != nil {
		return nil, err
	}
	var p kmsg.DescribeQuorumResponseTopicPartition
	if len(resp.Topics) == 1 && len(resp.Topics[0].Partitions) == 1 {
		p = resp.Topics[0].Partitions[0]
	}
	if err := kerr.ErrorForCode(cmp.Or(resp.ErrorCode, p.ErrorCode)); err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(p.CurrentVoters, func(x voter) bool { return x.LastFetchTimestamp > 0 }) {
		return nil, errors.New("the response to DescribeQuorum does not show which voters run")
	}
	return p.CurrentVoters, nil
}

// quorumOf needs no clock of this host: the active controller reports the time of its answer as its own last fetch.
func quorumOf(voters []voter) *snapshot.Quorum {
	q, now := &snapshot.Quorum{}, int64(0)
	for _, x := range voters {
		now = max(now, x.LastFetchTimestamp)
	}
	for _, x := range slices.SortedFunc(slices.Values(voters), func(a, b voter) int { return cmp.Compare(a.ReplicaID, b.ReplicaID) }) {
		if q.Voters = append(q.Voters, x.ReplicaID); now-min(x.LastFetchTimestamp, x.LastCaughtUpTimestamp) > voterSilence.Milliseconds() {
			q.Offline = append(q.Offline, x.ReplicaID)
		}
	}
	return q
}
