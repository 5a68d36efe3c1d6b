package simbroker

import (
	"slices"

	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AlterReplicaLogDirs, v0-2. For a replica that does not exist yet, the broker responds with an error, and uses the directory once when
// it creates the log. A restart forgets that.
func alterReplicaLogDirs(p *process, from *request, req *kmsg.AlterReplicaLogDirsRequest) kmsg.Response {
	resp := respond[*kmsg.AlterReplicaLogDirsResponse](req)
	allowed := p.allows(from, kmsg.ACLOperationAlter, kmsg.ACLResourceTypeCluster, "")
	for _, dir := range req.Dirs {
		for _, t := range dir.Topics {
			out := kmsg.AlterReplicaLogDirsResponseTopic{Topic: t.Topic}
			for _, n := range t.Partitions {
				err := kerr.ClusterAuthorizationFailed
				if allowed {
					err = p.chooseDir(partition.ID{Topic: t.Topic, Number: n}, dir.Dir)
				}
				out.Partitions = append(out.Partitions, kmsg.AlterReplicaLogDirsResponseTopicPartition{Partition: n, ErrorCode: code(err)})
			}
			resp.Topics = append(resp.Topics, out)
		}
	}
	return resp
}

// chooseDir handles one partition.
func (p *process) chooseDir(id partition.ID, name string) *kerr.Error {
	disk, r := p.opts.Disk, p.parts[id]
	at := slices.IndexFunc(disk.dirs, func(dir *logDir) bool { return dir.name == name })
	switch {
	case at < 0:
		return kerr.LogDirNotFound
	case disk.dirs[at].failed, r != nil && r.offline:
		return kerr.KafkaStorageError
	case r != nil && r.log != nil:
		return p.moveLog(r, disk.dirs[at])
	}
	p.chosenDirs[id] = disk.dirs[at]
	if e := p.cache.check(id); e != nil {
		return e
	}
	return kerr.ReplicaNotAvailable
}

// dirForNewLog returns the directory that AlterReplicaLogDirs has chosen, or else the one with the fewest logs. It is nil if none works.
// Kafka tries no other one if the chosen one has failed since (LogManager.getOrCreateLog).
func (p *process) dirForNewLog(id partition.ID) *logDir {
	dir := p.chosenDirs[id]
	switch delete(p.chosenDirs, id); {
	case dir == nil:
		return p.opts.Disk.usable()
	case dir.failed:
		return nil
	}
	return dir
}
