package address

import (
	"context"
	"errors"
	"fmt"

	"baton/internal/phrase"
	"baton/kafka/wire"
	"baton/zkstore/backup"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Assignments returns the topics that a broker of a cluster has in its memory, so it needs no ZooKeeper. It asks the bootstrap servers,
// or else the given addresses. With ACLs, it gets only the topics that the client may describe.
func (c *Cluster) Assignments(ctx context.Context, clusterID string, addrs []string) (backup.Assignments, error) {
	if len(c.Bootstrap) > 0 {
		addrs = c.Bootstrap
	} else if len(addrs) == 0 {
		return nil, errors.New("the backup names no broker: give one with --bootstrap-server")
	}
	s, err := c.Client.bootstrap(ctx, addrs)
	if err != nil {
		return nil, err
	} else if s.clusterID != clusterID {
		return nil, fmt.Errorf("the broker at %s belongs to cluster %s", s.addr, phrase.Printable(s.clusterID))
	} else if len(s.brokers) == 0 {
		return nil, errors.New("the broker at " + s.addr + " has not heard from a controller")
	}
	nc, err := c.Client.connect(ctx, s.addr)
	if err != nil {
		return nil, err
	}
	resp, err := wire.AskOnce(ctx, nc, &kmsg.MetadataRequest{Version: metadataVersion})
	if err != nil {
		return nil, err
	}
	all := backup.Assignments{}
	for _, t := range resp.(*kmsg.MetadataResponse).Topics {
		if t.Topic == nil {
			continue
		}
		all[*t.Topic] = map[int32][]int32{}
		for _, p := range t.Partitions {
			all[*t.Topic][p.Partition] = p.Replicas
		}
	}
	return all, nil
}
