package batons

import (
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"baton/cluster"
	"baton/internal/version"
	"baton/zkstore/znode"
)

// Bound stores the addresses to which the listeners are bound. A listener with port 0 is published with the port that it has got.
func (bs *Batons) Bound(addr func(listener string) net.Addr) {
	ports := map[string]int{}
	for _, l := range bs.env.Config().Servable() {
		if p, ok := port(addr(l.Name)); ok {
			ports[l.Name] = p
		}
	}
	bs.mu.Lock()
	defer bs.mu.Unlock()
	bs.ports = ports
}

// port returns the port of a bound address. ok is false if it has none.
func port(a net.Addr) (_ int, ok bool) {
	if a == nil {
		return 0, false
	}
	_, text, err := net.SplitHostPort(a.String())
	if err != nil {
		return 0, false
	}
	p, err := strconv.Atoi(text)
	return p, err == nil
}

// AsBroker is this Baton's entry among the live brokers of UpdateMetadata. It has one endpoint for each listener.
func (bs *Batons) AsBroker() cluster.Broker {
	bs.mu.Lock()
	ports := bs.ports
	bs.mu.Unlock()
	b := cluster.Broker{ID: bs.env.ID()}
	for _, l := range bs.env.Config().Publishable(ports) {
		if bs.security.WhyUnpublished(l.Name) != "" {
			continue
		}
		protocol, _ := cluster.ProtocolNumber(l.Protocol) // config accepts no other names
		b.Endpoints = append(b.Endpoints, cluster.Endpoint{Listener: l.Name, Protocol: protocol, Host: l.Host, Port: int32(l.Port)})
	}
	return b
}

// Info is what this Baton adds to /controller.
func (bs *Batons) Info() znode.BatonInfo {
	return znode.BatonInfo{Name: bs.env.Config().InstanceName, Version: version.Get().Version}
}

// SetBackup stores this Baton's newest backup for its registration.
func (bs *Batons) SetBackup(b znode.MemberBackup) {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	bs.backup = b
}

// Member is this Baton's registration, which other Batons read.
func (bs *Batons) Member() znode.Member {
	c := bs.env.Config()
	host, _ := os.Hostname()
	m := znode.Member{ID: bs.env.ID(), BatonInfo: bs.Info(), Mode: string(c.Mode), Host: host, PID: os.Getpid(), Admin: bs.adminAt,
		PublicKey: bs.PublicKey()}
	bs.mu.Lock()
	m.Backup = bs.backup
	bs.mu.Unlock()
	if bs.peerTLS != nil {
		m.AdminProtocol = https
	}
	if c.AdminSocket != "" {
		m.Socket, _ = filepath.Abs(c.AdminSocket) // without it, commands with only an address use the admin.listener
	}
	self := bs.AsBroker()
	if e, ok := self.Endpoint(c.ControllerListener()); ok {
		m.Endpoint = e.Address()
	}
	var forClients []string
	for _, e := range self.Endpoints {
		if e.Listener != c.ControlPlaneListener {
			forClients = append(forClients, e.Prefix()+e.Address())
		}
	}
	m.Listeners = strings.Join(forClients, ",")
	return m
}
