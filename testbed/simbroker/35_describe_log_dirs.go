package simbroker

import (
	"maps"
	"slices"

	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// unknownLag is the lag of a log that no LeaderAndIsr has named since the broker started.
const unknownLag = -1

// DescribeLogDirs, v0-4. The error of a denied request has a field only from v3 on: before, the response just has no directories.
func describeLogDirs(p *process, from *request, req *kmsg.DescribeLogDirsRequest) kmsg.Response {
	resp := respond[*kmsg.DescribeLogDirsResponse](req)
	if !p.allows(from, kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeCluster, "") {
		resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		return resp
	}
	wanted := map[partition.ID]bool{}
	for _, t := range req.Topics {
		for _, n := range t.Partitions {
			wanted[partition.ID{Topic: t.Topic, Number: n}] = true
		}
	}
	for _, dir := range p.opts.Disk.dirs {
		resp.Dirs = append(resp.Dirs, p.describeDir(dir, func(id partition.ID) bool { return req.Topics == nil || wanted[id] }))
	}
	return resp
}

func (p *process) describeDir(dir *logDir, wanted func(partition.ID) bool) kmsg.DescribeLogDirsResponseDir {
	out := kmsg.DescribeLogDirsResponseDir{Dir: dir.name, TotalBytes: -1, UsableBytes: -1}
	if dir.failed {
		out.ErrorCode = kerr.KafkaStorageError.Code
		return out
	}
	ids := slices.Collect(maps.Keys(dir.logs))
	for id, future := range p.opts.Disk.futures {
		if future.dir == dir {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, partition.Compare)
	for _, id := range slices.DeleteFunc(ids, func(id partition.ID) bool { return !wanted(id) }) {
		log := kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: id.Number, IsFuture: dir.logs[id] == nil}
		if log.IsFuture {
			log.Size = p.opts.Disk.futures[id].bytes
		} else {
			log.Size = p.sizeOf(id, dir.logs[id])
		}
		if r := p.parts[id]; r == nil || r.log == nil {
			log.OffsetLag = unknownLag
		}
		if n := len(out.Topics); n == 0 || out.Topics[n-1].Topic != id.Topic {
			out.Topics = append(out.Topics, kmsg.DescribeLogDirsResponseDirTopic{Topic: id.Topic})
		}
		t := &out.Topics[len(out.Topics)-1]
		t.Partitions = append(t.Partitions, log)
	}
	s := p.space(dir)
	out.TotalBytes, out.UsableBytes = s.Total, max(s.Total-s.Used, 0)
	return out
}
