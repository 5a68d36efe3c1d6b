package check

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/cluster/disk"
	"baton/internal/phrase"
	"baton/kafka/probe"
	"baton/kafka/wire"
)

// logDir is a log directory with the space of its file system.
type logDir struct {
	path string
	disk.Space
}

// spaceVersion is the first version of DescribeLogDirs with the space of file systems. Brokers have it from Kafka 3.3 on.
const spaceVersion = 4

// askDisks asks for the log directories, without their partitions. A takeover does not need them, so a failure is no finding.
func askDisks(c *wire.Conn, apis map[int16]probe.Range) (dirs []logDir) {
	req := &kmsg.DescribeLogDirsRequest{Topics: []kmsg.DescribeLogDirsRequestTopic{}}
	have, ok := apis[req.Key()]
	if !ok {
		return nil
	}
	req.Version = min(have.Max, spaceVersion)
	resp, err := probe.Ask[*kmsg.DescribeLogDirsResponse](c, req)
	if err != nil {
		return nil
	}
	for _, d := range resp.Dirs {
		dir := disk.Dir{Total: max(d.TotalBytes, 0), Usable: d.UsableBytes, Failed: d.ErrorCode != 0}
		dirs = append(dirs, logDir{d.Dir, disk.Group([]disk.Dir{dir}, 0)[0].Space})
	}
	return dirs
}

// disks names the log directories that have failed or are nearly full.
func (e *evaluation) disks() {
	var failed, full []string
	for _, b := range e.Brokers {
		for _, d := range b.logDirs {
			name := fmt.Sprintf("%s on broker %d", phrase.Printable(d.path), b.ID)
			if d.Failed {
				failed = append(failed, name)
			} else if d.IsNearlyFull() {
				full = append(full, fmt.Sprintf("%s (%d %%)", name, d.Percent()))
			}
		}
	}
	if len(failed) > 0 {
		e.add(Warn, "log directories", "repair or replace the disk, and restart the broker", "failed: %s", joinFirst(failed))
	}
	if len(full) > 0 {
		e.add(Warn, "disk space", "add space, reduce the retention, or move replicas with `baton repair`",
			"nearly full: %s", joinFirst(full))
	}
}
