package zkstore

import (
	"context"
	"net"
	"strings"
)

// pathEnsemble has the members of the ZooKeeper ensemble, from ZooKeeper 3.5 on. It is outside of any chroot.
const pathEnsemble = "/zookeeper/config"

// ReadEnsemble returns the client addresses of the ensemble's members, as far as /zookeeper/config has them. members is their number.
func (rd *Reader) ReadEnsemble(ctx context.Context) (addrs []string, members int, err error) {
	n, err := rd.tree.Conn.ReadAbs(ctx, pathEnsemble)
	addrs, members = parseEnsemble(string(n.Data))
	return addrs, members, err
}

// parseEnsemble parses lines such as server.1=zk1:2888:3888:participant;0.0.0.0:2181. A member whose client port is only in its own configuration file
// has no address here.
func parseEnsemble(text string) (addrs []string, members int) {
	for line := range strings.Lines(text) {
		key, value, ok := strings.Cut(strings.TrimSpace(line), "=")
		if !ok || !strings.HasPrefix(key, "server.") {
			continue
		}
		members++
		server, client, _ := strings.Cut(value, ";")
		host, port, err := net.SplitHostPort(client)
		if err != nil {
			host, port = "", client
		}
		if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
			if host = server[:max(strings.IndexByte(server, ':'), 0)]; strings.HasPrefix(server, "[") {
				host = server[1:max(strings.IndexByte(server, ']'), 1)]
			}
		}
		if host != "" && port != "" {
			addrs = append(addrs, net.JoinHostPort(host, port))
		}
	}
	return addrs, members
}
