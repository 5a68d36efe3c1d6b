// Package logdirs asks a broker for its log directories and the sizes of its logs, for a running Baton and for a command without one.
package logdirs

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/analysis/usage"
	"baton/internal/sleep"
	"baton/kafka/wire"
	"baton/partition"
)

const (
	// Timeout limits the connection, the login and the request together.
	Timeout = 20 * time.Second
	// highestVersion of DescribeLogDirs has the size of each file system. Brokers support it from 3.3 on.
	highestVersion = 4
	// fetchSince39 is the version of Fetch that Kafka 3.9 has added.
	fetchSince39 = 17
	// largestDisk is what a snapshot accepts. File systems without a fixed size, such as EFS, report 8 EiB.
	largestDisk = 1e18
)

// Ask requests the directories of a broker. It uses a connection of its own, so that no request of the controller waits behind this one.
func Ask(ctx context.Context, dial func(context.Context, string) (net.Conn, error), broker int32, addr string) usage.Answer {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	resp, movesLogs, err := describeLogDirs(ctx, dial, addr)
	a := usage.Answer{Broker: broker, At: time.Now(), MovesLogs: movesLogs}
	switch {
	case err == nil:
		a.Dirs = dirsOf(resp)
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		a.Err = usage.Denied
	case ctx.Err() != nil:
		a.Err = fmt.Sprintf("it has not responded within %v", Timeout)
	default:
		a.Err = err.Error()
	}
	return a
}

// retryEvery is short, because a broker that has started with an empty disk can copy small logs within a second.
const retryEvery = 50 * time.Millisecond

// AskAtStart repeats Ask until a broker that is starting answers or denies it, or ctx ends. The pauses grow with the time, up to ten times.
func AskAtStart(ctx context.Context, dial func(context.Context, string) (net.Conn, error), broker int32, addr string) usage.Answer {
	for begun := time.Now(); ; {
		a := Ask(ctx, dial, broker, addr)
		if a.Err == "" || a.Err == usage.Denied || !sleep.For(ctx, min(max(retryEvery, time.Since(begun)/200), 10*retryEvery)) {
			return a
		}
	}
}

func describeLogDirs(ctx context.Context, dial func(context.Context, string) (net.Conn, error),
	addr string) (_ *kmsg.DescribeLogDirsResponse, movesLogs bool, _ error) {
	req := kmsg.NewPtrDescribeLogDirsRequest() // no list of topics means all
	c, err := Connect(ctx, dial, addr, req, highestVersion)
	if err != nil {
		return nil, false, err
	}
	defer c.Close()
	resp, err := c.Ask(ctx, req)
	if err != nil {
		return nil, false, err
	}
	dirs := resp.(*kmsg.DescribeLogDirsResponse)
	return dirs, c.since39, kerr.ErrorForCode(dirs.ErrorCode)
}

// Connection is a connection to a broker that supports a request.
type Connection struct {
	*wire.Conn
	since39 bool // the broker has Kafka 3.9, whatever its inter-broker protocol is
}

// Connect opens a connection for a request, and gives the request the highest version that the broker supports.
func Connect(ctx context.Context, dial func(context.Context, string) (net.Conn, error), addr string, req kmsg.Request,
	highest int16) (*Connection, error) {
	if addr == "" {
		return nil, errors.New("it does not have Baton's inter-broker listener")
	}
	nc, err := dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	c := wire.NewConn(nc)
	resp, err := c.Ask(ctx, kmsg.NewPtrApiVersionsRequest())
	if err != nil {
		c.Close()
		return nil, err
	}
	keys := resp.(*kmsg.ApiVersionsResponse).ApiKeys
	i := slices.IndexFunc(keys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == req.Key() })
	if i < 0 || keys[i].MinVersion > highest {
		c.Close()
		return nil, errors.New("it does not support " + kmsg.NameForKey(req.Key()))
	}
	req.SetVersion(min(keys[i].MaxVersion, highest))
	return &Connection{c, slices.ContainsFunc(keys, func(k kmsg.ApiVersionsResponseApiKey) bool {
		return k.ApiKey == kmsg.Fetch.Int16() && k.MaxVersion >= fetchSince39
	})}, nil
}

func dirsOf(resp *kmsg.DescribeLogDirsResponse) (dirs []usage.Dir) {
	for _, from := range resp.Dirs {
		d := usage.Dir{Path: from.Dir}
		if from.ErrorCode != 0 {
			d.Err = kerr.TypedErrorForCode(from.ErrorCode).Message
		} else if from.TotalBytes > 0 && from.TotalBytes <= largestDisk {
			d.TotalBytes, d.UsableBytes = from.TotalBytes, from.UsableBytes
		}
		logs := 0
		for i := range from.Topics {
			logs += len(from.Topics[i].Partitions)
		}
		d.Logs = slices.Grow(d.Logs, logs)
		for _, t := range from.Topics {
			for _, p := range t.Partitions {
				if p.Size >= 0 && p.Size <= usage.MaxLogSize {
					id := partition.ID{Topic: t.Topic, Number: p.Partition}
					d.Logs = append(d.Logs, usage.Log{ID: id, Size: p.Size, Future: p.IsFuture})
				}
			}
		}
		dirs = append(dirs, d)
	}
	return dirs
}
