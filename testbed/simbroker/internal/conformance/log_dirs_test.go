package conformance

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// describeDirs asks for the first three partitions of some topics, in the highest version of the release.
func (r release) describeDirs(topics ...string) *kmsg.DescribeLogDirsRequest {
	req := &kmsg.DescribeLogDirsRequest{Version: r.describeLogDirs, Topics: []kmsg.DescribeLogDirsRequestTopic{}}
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.DescribeLogDirsRequestTopic{Topic: name, Partitions: []int32{0, 1, 2}})
	}
	return req
}

func logDirectories(r *run) {
	t := topicA("sized")
	r.assign(t, leads(1, 0, 0), leads(1, 0, 0), leads(2, 0, 0))
	r.write(logOf{"sized", 0}, 3, 100)
	r.write(logOf{"sized", 0}, 1, 1000)
	r.write(logOf{"sized", 1}, 1, 10)
	for version := range r.describeLogDirs + 1 {
		req := r.describeDirs("sized", "unknown")
		req.Version = version
		r.askAs(superUser, fmt.Sprint("v", version), req)
		r.askAs(clusterUser, fmt.Sprint("v", version, " without Describe on the cluster"), req)
	}
	r.ask("Describe on the cluster is enough", r.describeDirs("sized"))
	r.askAs(superUser, "an empty list of topics", r.describeDirs())
	all := r.send(r.as(superUser), &kmsg.DescribeLogDirsRequest{Version: 1}).(*kmsg.DescribeLogDirsResponse)
	for i := range all.Dirs { // the logs of the other scripts are not compared
		all.Dirs[i].Topics = slices.DeleteFunc(all.Dirs[i].Topics,
			func(t kmsg.DescribeLogDirsResponseDirTopic) bool { return t.Topic != "sized" })
	}
	r.note("DescribeLogDirs, null means all topics", show(all))
	r.sr("one replica is stopped, and one is deleted", t, stops(2, 1), deletes(1, 1))
	r.askAs(superUser, "after StopReplica", r.describeDirs("sized"))
}

// showLogDirs leaves out the paths, the numbers of a file system, and which of the working directories has a log.
func showLogDirs(r *kmsg.DescribeLogDirsResponse) string {
	var dirs, logs []string
	for _, d := range r.Dirs {
		space := fmt.Sprintf("%d of %d bytes free", d.UsableBytes, d.TotalBytes)
		if 0 < d.UsableBytes && d.UsableBytes <= d.TotalBytes {
			space = "known space"
		}
		dirs = append(dirs, errorName(d.ErrorCode)+" with "+space)
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				logs = append(logs,
					fmt.Sprintf("%s-%d has %d bytes, lag %d, future %t", t.Topic, p.Partition, p.Size, p.OffsetLag, p.IsFuture))
			}
		}
	}
	slices.Sort(dirs)
	slices.Sort(logs)
	return fmt.Sprintf("%s, directories [%s], logs [%s]", errorName(r.ErrorCode), strings.Join(dirs, "; "), strings.Join(logs, "; "))
}
