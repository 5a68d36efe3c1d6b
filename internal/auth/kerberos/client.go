package kerberos

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana"
	"github.com/jcmturner/gokrb5/v8/iana/chksumtype"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"baton/internal/phrase"
)

// Client logs in to brokers or ZooKeeper servers. Its methods can be called concurrently.
type Client struct {
	settings *Settings
	cache    *cache
}

// target returns the server with a host name as it is configured. address is its IP address, if that is known.
func (c *Client) target(host, address string) target {
	s := c.settings
	switch {
	case s.Server != "":
		return target{principal: s.Server}
	case !s.ByAddress || net.ParseIP(address) == nil:
		address = ""
	}
	return target{service: s.Service, host: host, address: address}
}

// Prepare gets the tickets for a host in the background, so that the first connection to it needs no KDC.
func (c *Client) Prepare(host string) {
	if !c.settings.ByAddress {
		c.cache.prepare(c.target(host, ""))
		return
	}
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), lookupLimit)
		defer cancel()
		addresses, _ := c.cache.dns.LookupHost(ctx, host) // the connection reports an error
		for _, address := range addresses {
			c.cache.prepare(c.target(host, address))
		}
	}()
}

// Principal returns Baton's own principal. With a ticket cache, it can be empty before the first login.
func (c *Client) Principal() string {
	c.cache.mu.Lock()
	defer c.cache.mu.Unlock()
	if t := c.cache.grant.ticket; t != nil {
		return t.client.String()
	}
	return c.settings.Principal
}

// UserOf returns the user name that the rules make of the principal of the broker on a host.
func (c *Client) UserOf(ctx context.Context, host string) (string, error) {
	t, err := c.cache.get(ctx, c.target(host, ""))
	if err != nil {
		return "", err
	}
	return c.settings.User(t.service.String())
}

// Attempt is the client's side of one login.
type Attempt struct {
	// First is the first message for the server.
	First []byte

	cache    *cache
	server   target
	ticket   *ticket
	sequence int64
}

// Begin starts a login at a host. address is the IP address of the connection, or empty. It waits for a KDC only if Baton has no valid ticket. Like Java's
// clients, it asks for no reply to the ticket: the server proves its key with its wrap token.
func (c *Client) Begin(ctx context.Context, host, address string) (_ *Attempt, err error) {
	defer guard(&err)
	server := c.target(host, address)
	t, err := c.cache.get(ctx, server)
	if err != nil {
		return nil, err
	}
	auth := t.authenticator(contextChecksum(0))
	request, err := t.present(auth, keyusage.AP_REQ_AUTHENTICATOR)
	if err != nil {
		return nil, err
	}
	return &Attempt{frame(requestToken, request), c.cache, server, t, auth.SeqNumber}, nil
}

// Answer returns the last message, for the server's offer of security layers.
func (a *Attempt) Answer(offer []byte) (_ []byte, err error) {
	defer guard(&err)
	layers, err := byServer.unwrap(a.ticket.key, offer)
	if err != nil {
		return nil, fmt.Errorf("the server does not prove that it is %s: %w", a.ticket.service, err)
	}
	if len(layers) != 4 || layers[0]&noLayer == 0 {
		return nil, errors.New("the server requires a security layer of SASL, which Baton does not support")
	}
	return byClient.wrap(a.ticket.key, a.sequence, []byte{noLayer, 0, 0, 0})
}

// Rejected records that the server has rejected the login, so that a later one has a new ticket. It returns what an operator can check.
func (a *Attempt) Rejected() string {
	a.cache.rejected(a.server, a.ticket)
	return fmt.Sprintf("check that the server's keytab has the current key of %s (`kvno %s`, `klist -kt`), "+
		"that its rules for user names accept %s, and that the clocks agree",
		a.ticket.service, phrase.Quote(a.ticket.service.String()), a.ticket.client)
}

func contextChecksum(flags byte) types.Checksum {
	sum := make([]byte, checksumSize)
	sum[0], sum[flagsAt] = bindingsSize, flags
	return types.Checksum{CksumType: chksumtype.GSSAPI, Checksum: sum}
}

// lastMicros is the time of the last authenticator.
var lastMicros atomic.Int64

// uniqueTime returns the time, but not twice in a row: servers take a second authenticator with the same microsecond for a replay.
func uniqueTime() time.Time {
	for {
		last, now := lastMicros.Load(), time.Now().UnixMicro()
		if now <= last && last-now < time.Second.Microseconds() { // a larger difference is a clock that was set back
			now = last + 1
		}
		if lastMicros.CompareAndSwap(last, now) {
			return time.UnixMicro(now).UTC()
		}
	}
}

func (t *ticket) authenticator(sum types.Checksum) types.Authenticator {
	now := uniqueTime()
	return types.Authenticator{AVNO: iana.PVNO, CRealm: t.client.Realm, CName: t.client.message(nametype.KRB_NT_PRINCIPAL), Cksum: sum,
		CTime: now, Cusec: now.Nanosecond() / 1000, SeqNumber: randomNumber()}
}

// present returns the message AP-REQ, by which the client shows the ticket and proves that it has its session key.
func (t *ticket) present(auth types.Authenticator, usage uint32) ([]byte, error) {
	plain, err := auth.Marshal()
	if err != nil {
		return nil, err
	}
	encrypted, err := crypto.GetEncryptedData(plain, t.key, usage, 0)
	if err != nil {
		return nil, err
	}
	request := messages.APReq{PVNO: iana.PVNO, MsgType: msgtype.KRB_AP_REQ, APOptions: types.NewKrbFlags(), Ticket: t.message, EncryptedAuthenticator: encrypted}
	return request.Marshal()
}
