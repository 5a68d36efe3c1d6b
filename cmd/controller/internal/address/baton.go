package address

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"time"

	"baton/admin"
	"baton/analysis/verdict"
	"baton/internal/phrase"
	"baton/zkstore/znode"
)

// This file asks the active Baton for its verdict. The addresses come from ZooKeeper and not from the operator, so no login is sent.

const (
	// batonConnect is short, because a firewall before the admin port is usual.
	batonConnect = time.Second
	// batonWait limits all attempts together.
	batonWait = 5 * time.Second
	// maxVerdict limits the response in bytes.
	maxVerdict = 4 << 20
)

// withBaton adds the verdict of the active Baton to a look, or why it is missing. Both are read at the same time.
func (c *Cluster) withBaton(ctx context.Context, role znode.RoleView, read func() (*Look, error)) (*Look, error) {
	i := slices.IndexFunc(role.Members, func(m znode.Member) bool { return role.Controller != nil && m.ID == role.Controller.BrokerID })
	if i < 0 {
		return read()
	}
	ctx, cancel := context.WithTimeout(ctx, batonWait)
	defer cancel()
	var verdict *verdict.Report
	failed, clusterID := make(chan error, 1), c.id
	go func() {
		var err error
		verdict, err = askBaton(ctx, role.Members[i], role.Members, clusterID)
		failed <- err
	}()
	l, err := read()
	if err != nil {
		return nil, err
	}
	last := &l.Notes[len(l.Notes)-1]
	if err := <-failed; err != nil {
		*last += ". It could not be asked: " + phrase.Printable(phrase.Shorten(err.Error(), 200))
		return l, nil
	}
	l.facts.ActiveVerdict, *last = verdict, fmt.Sprintf("read from ZooKeeper, %s and the active Baton", l.askedBrokers())
	for _, b := range verdict.Brokers {
		if known := l.Broker(b.ID); known != nil {
			known.Crashing = b.Crashing
		}
	}
	return l, nil
}

// askBaton tries the socket and the admin.listener of the active Baton, and then the sockets of standbys, which pass the question on.
func askBaton(ctx context.Context, active znode.Member, all []znode.Member, clusterID string) (*verdict.Report, error) {
	here, _ := os.Hostname() // without it, no Baton counts as local
	try := func(network, addr string) (*verdict.Report, error) {
		r, err := fetchVerdict(ctx, network, addr)
		if err == nil && (r.Control == nil || r.Control.SelfID != active.ID || clusterID != "" && r.ClusterID != clusterID) {
			return nil, fmt.Errorf("another Baton answers at %s", addr)
		}
		return r, err
	}
	trySocket := func(m znode.Member) (r *verdict.Report) {
		if m.Host == here && m.Socket != "" {
			r, _ = try("unix", m.Socket) // other users may not open it, so the error of the admin.listener says more
		}
		return r
	}
	if r := trySocket(active); r != nil {
		return r, nil
	}
	err := whyNoListener(active, here)
	if err == nil {
		var r *verdict.Report
		if r, err = try("tcp", active.Admin); err == nil {
			return r, nil
		}
	}
	for _, m := range all {
		if m.ID != active.ID {
			if r := trySocket(m); r != nil {
				return r, nil
			}
		}
	}
	return nil, err
}

func whyNoListener(m znode.Member, here string) error {
	switch {
	case m.Admin == "":
		return errors.New("it has no admin.listener")
	case m.Host != here && (admin.PeerAddress{Addr: m.Admin}).Loopback():
		return errors.New("its admin.listener is only for its own host")
	case cmp.Or(m.AdminProtocol, "http") != "http":
		return errors.New("its admin.listener uses TLS; use --address")
	}
	return nil
}

func fetchVerdict(ctx context.Context, network, addr string) (*verdict.Report, error) {
	host := addr
	if network == "unix" {
		host = "baton"
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+host+admin.PathProblems+"?limit=0&fresh=true", nil)
	if err != nil {
		return nil, err
	}
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{Timeout: batonConnect}).DialContext(ctx, network, addr)
	}
	resp, err := (&http.Transport{DisableKeepAlives: true, DialContext: dial}).RoundTrip(req) // it follows no redirect
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close() //nolint:errcheck // it is only read
	switch resp.StatusCode {
	case http.StatusOK:
	case http.StatusUnauthorized, http.StatusForbidden:
		return nil, errors.New("its admin.listener needs a login; use --address")
	default:
		return nil, fmt.Errorf("%s has answered with status %d", addr, resp.StatusCode)
	}
	var r verdict.Report
	if json.NewDecoder(io.LimitReader(resp.Body, maxVerdict)).Decode(&r) != nil || !r.IsComplete() {
		return nil, fmt.Errorf("%s has sent no verdict that this release can read", addr)
	}
	return &r, nil
}
