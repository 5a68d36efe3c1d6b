// Package probe asks a broker one short question on a connection of its own, within a time limit.
package probe

import (
	"cmp"
	"context"
	"errors"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/wire"
)

// Prober opens the connections. The zero value is ready to use.
type Prober struct {
	Timeout time.Duration // for one connection with all its requests; 0 means 5 s
	// Dial opens a connection on which requests can be sent: if the listener uses TLS or SASL, both are done. nil is DialTCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
}

// DialTCP opens a connection without TLS or a login.
func DialTCP(ctx context.Context, addr string) (net.Conn, error) {
	var d net.Dialer
	return d.DialContext(ctx, "tcp", addr)
}

// Limit returns Timeout, or its default.
func (p Prober) Limit() time.Duration { return cmp.Or(p.Timeout, 5*time.Second) }

// Open opens a connection whose reads and writes fail at the time limit, or when ctx ends.
func (p Prober) Open(ctx context.Context, addr string) (net.Conn, error) {
	dialing, cancel := context.WithTimeout(ctx, p.Limit())
	defer cancel()
	deadline, _ := dialing.Deadline()
	if p.Dial == nil {
		p.Dial = DialTCP
	}
	c, err := p.Dial(dialing, addr)
	if err != nil {
		return nil, err
	}
	err = c.SetDeadline(deadline)
	// A Baton opens its next ZooKeeper session only when its probes have returned, so a frozen broker must not hold them up.
	stop := context.AfterFunc(ctx, func() { _ = c.SetDeadline(time.Unix(1, 0)) })
	time.AfterFunc(time.Until(deadline), func() { stop() })
	return c, err
}

// Ping requests the API versions on a connection to an address.
func (p Prober) Ping(ctx context.Context, addr string) error {
	c, err := p.Connect(ctx, addr)
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = APIVersions(c)
	return err
}

// Controller returns the controller that a broker's own metadata names, -1 for none.
func (p Prober) Controller(ctx context.Context, addr string) (int32, error) {
	c, err := p.Connect(ctx, addr)
	if err != nil {
		return -1, err
	}
	defer c.Close()
	// Every broker supports version 1. No list would mean all topics.
	m, err := Ask[*kmsg.MetadataResponse](c, &kmsg.MetadataRequest{Version: 1, Topics: []kmsg.MetadataRequestTopic{}})
	if err != nil {
		return -1, err
	}
	return m.ControllerID, nil
}

// Range is the range of versions of an API that a broker supports.
type Range struct{ Min, Max int16 }

// APIVersions requests the versions that a broker supports, by API key.
func APIVersions(c *wire.Conn) (map[int16]Range, error) {
	v, err := Ask[*kmsg.ApiVersionsResponse](c, kmsg.NewPtrApiVersionsRequest()) // every broker supports version 0
	if err != nil {
		return nil, err
	}
	if v.ErrorCode != 0 {
		return nil, errors.New("ApiVersions: rejected")
	}
	out := make(map[int16]Range, len(v.ApiKeys))
	for _, k := range v.ApiKeys {
		out[k.ApiKey] = Range{k.MinVersion, k.MaxVersion}
	}
	return out, nil
}
