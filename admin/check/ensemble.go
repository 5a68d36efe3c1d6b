package check

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"baton/admin"
	"baton/config"
	"baton/internal/parallel"
	"baton/internal/phrase"
)

const (
	noQuorum = "the server is running, but it is not part of a quorum"
	// A live server responds even to a command that it forbids.
	noResponse = "the connection was closed without a response, as by a proxy without a server, or because of maxClientCnxns"
)

// parse adds a line of the response to srvr.
func (s *Server) parse(line string) {
	key, value, _ := strings.Cut(line, ": ")
	switch key {
	case "Zookeeper version":
		s.Version, _, _ = strings.Cut(value, "-")
	case "Mode":
		if value == "read-only" {
			s.Err = noQuorum
		} else {
			s.Mode = value
		}
	case "Zxid":
		if zxid, err := strconv.ParseUint(strings.TrimPrefix(value, "0x"), 16, 64); err == nil {
			s.Epoch = int64(zxid >> 32)
		}
	case "Latency min/avg/max":
		if parts := strings.Split(value, "/"); len(parts) == 3 {
			s.Latency, _ = strconv.ParseFloat(parts[1], 64)
			s.MaxLatency, _ = strconv.ParseInt(parts[2], 10, 64)
		}
	default:
		if strings.HasPrefix(line, "This ZooKeeper instance is not currently serving requests") || strings.HasPrefix(line, "READ-ONLY mode") {
			s.Err = noQuorum
		}
	}
}

// text describes a server that has answered.
func (s *Server) text() string {
	text := s.Mode
	if s.Mode != "standalone" {
		text += fmt.Sprintf(", epoch %d", s.Epoch)
	}
	return fmt.Sprintf("%s, latency %s ms on average and %d ms at most, version %s", text, strconv.FormatFloat(s.Latency, 'f', -1, 64), s.MaxLatency, s.Version)
}

// EnsembleReader reads the members of the ZooKeeper ensemble from ZooKeeper. Some of them have no known address.
type EnsembleReader interface {
	ReadEnsemble(ctx context.Context) (addrs []string, members int, err error)
}

// ensembleWait bounds how long ZooKeeper may take for the members of its ensemble.
const ensembleWait = time.Second

// Members returns the servers of zookeeper.connect, and the other members of the ensemble. r is nil if there is no session. If the names in
// zookeeper.connect and those in ZooKeeper differ, only the first ones are returned, because some servers would be there twice.
func Members(ctx context.Context, connect []string, r EnsembleReader) []string {
	if r == nil {
		return connect
	}
	ctx, cancel := context.WithTimeout(ctx, ensembleWait)
	defer cancel()
	addrs, members, err := r.ReadEnsemble(ctx)
	all := slices.Clone(connect)
	for _, addr := range addrs {
		if isLocal(addr) && !slices.ContainsFunc(connect, isLocal) {
			return connect // it is the address of a server for clients on its own host
		}
		if !slices.ContainsFunc(all, func(known string) bool { return sameAddr(known, addr) }) {
			all = append(all, addr)
		}
	}
	if err != nil || len(all) > members {
		return connect
	}
	return all
}

// isLocal reports whether an address has another meaning on each host.
func isLocal(addr string) bool {
	host, _, _ := net.SplitHostPort(addr)
	ip := net.ParseIP(host)
	return strings.EqualFold(host, "localhost") || ip != nil && (ip.IsLoopback() || ip.IsLinkLocalUnicast())
}

func sameAddr(a, b string) bool {
	hostA, portA, errA := net.SplitHostPort(a)
	hostB, portB, errB := net.SplitHostPort(b)
	return errA == nil && errB == nil && portA == portB && strings.EqualFold(hostA, hostB)
}

// Ensemble asks ZooKeeper servers for their role, in parallel.
func (p Prober) Ensemble(ctx context.Context, addrs []string) []admin.ZooKeeperServer {
	out := make([]admin.ZooKeeperServer, len(addrs))
	parallel.For(len(addrs), maxParallel, func(i int) {
		s := p.zooKeeper(ctx, addrs[i])
		out[i] = admin.ZooKeeperServer{Address: s.Addr, Role: s.Mode, Version: s.Version, Epoch: s.Epoch, LatencyMS: s.Latency, MaxLatencyMS: s.MaxLatency, Error: s.Err,
			Offline: s.Err != "" && s.Err != noQuorum, NotServing: s.Err == noQuorum, NoName: s.NoName, Silent: s.Silent}
		if s.Mode == "" && s.Err == "" {
			out[i].Error = "reachable, but it does not answer srvr: see 4lw.commands.whitelist in its configuration"
		}
	})
	return out
}

// AskEnsemble is Prober.Ensemble for a command that has no running Baton. r is nil if there is no session.
func AskEnsemble(ctx context.Context, c *config.Config, r Reader) []admin.ZooKeeperServer {
	p := Prober{Timeout: ensembleWait}.secured(c)
	return p.Ensemble(ctx, Members(ctx, c.ZooKeeperServers, r))
}

// otherMembers adds the members of the ensemble that zookeeper.connect does not name.
func (p Prober) otherMembers(ctx context.Context, known []Server, r Reader) []Server {
	connect := phrase.Each(known, func(s Server) string { return s.Addr })
	more := Members(ctx, connect, r)[len(known):]
	others := make([]Server, len(more))
	parallel.For(len(more), maxParallel, func(i int) { others[i] = p.zooKeeper(ctx, more[i]) })
	return append(known, others...)
}

// CountServers returns how many servers a value of zookeeper.connect names.
func CountServers(connect string) int {
	list, _, _ := strings.Cut(connect, "/")
	return len(strings.Fields(strings.ReplaceAll(list, ",", " ")))
}

// fewerServers compares only the number of servers, because hosts may know them by different names.
func (e *evaluation) fewerServers() {
	const key = "zookeeper.connect"
	ours := len(e.Config.ZooKeeperServers)
	for theirs, ids := range e.brokersBy(func(b Broker) (string, bool) { return b.Configs[key], CountServers(b.Configs[key]) > ours }) {
		e.add(Warn, key, "set "+key+"="+phrase.Printable(theirs)+" for Baton",
			"Baton knows %s, and brokers %s know %d: Baton can lose the role while ZooKeeper still has a quorum",
			phrase.Many(ours, "server"), ids, CountServers(theirs))
	}
}
