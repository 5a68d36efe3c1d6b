package kerberos

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/messages"
)

const (
	// nextKDCAfter is how long a KDC has before the next one is asked, too. A connection to ZooKeeper may have only two seconds for its login.
	nextKDCAfter = 500 * time.Millisecond
	// askLimit bounds one request, for all KDCs together.
	askLimit = 15 * time.Second
	// failedFor is how long a KDC that did not answer is asked after the others.
	failedFor = time.Minute
	// maxAsks limits the concurrent requests of a login.
	maxAsks = 8
	// maxMessage limits the answers of KDCs and the tokens of clients. Active Directory's tickets, which have the user's groups, have at most 64 KiB.
	maxMessage = 128 << 10
)

// route is a way to a KDC.
type route struct{ network, address string }

// kdcs sends requests to the KDCs of krb5.conf.
type kdcs struct {
	conf  *Conf
	dns   resolver
	slots chan struct{} // one element for each request in progress

	mu     sync.Mutex
	failed map[route]time.Time // when each one last failed; entries older than failedFor are removed at the next request
}

func newKDCs(conf *Conf, dns resolver) *kdcs {
	return &kdcs{conf: conf, dns: dns, slots: make(chan struct{}, maxAsks), failed: map[route]time.Time{}}
}

// routes returns the ways to the KDCs of a realm in the order in which they are tried: TCP before UDP, for which many tickets are too large.
func (k *kdcs) routes(ctx context.Context, realm string) ([]route, error) {
	addresses := k.conf.kdcs[realm]
	if len(addresses) == 0 && !k.conf.lookupKDC {
		return nil, &Error{Text: fmt.Sprintf("%s has no KDC for the realm %q", k.conf.Path, realm), Fix: "set java.security.krb5.conf to the file of the brokers"}
	}
	for _, network := range []string{"tcp", "udp"} {
		if len(addresses) == 0 {
			_, found, _ := k.dns.LookupSRV(ctx, "kerberos", network, realm+".")
			for _, s := range found {
				addresses = append(addresses, net.JoinHostPort(strings.TrimSuffix(s.Target, "."), strconv.Itoa(int(s.Port))))
			}
		}
	}
	if len(addresses) == 0 {
		return nil, k.noAnswer(realm, "krb5.conf has none, and DNS returns none")
	}
	var first, last []route
	k.mu.Lock()
	defer k.mu.Unlock()
	for r, at := range k.failed {
		if time.Since(at) >= failedFor {
			delete(k.failed, r)
		}
	}
	for _, network := range []string{"tcp", "udp"} {
		for _, address := range addresses {
			r := route{network, address}
			switch _, failed := k.failed[r]; {
			case network == "udp" && !k.conf.udp:
			case failed:
				last = append(last, r)
			default:
				first = append(first, r)
			}
		}
	}
	return append(first, last...), nil
}

func (k *kdcs) note(r route, failed bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if delete(k.failed, r); failed {
		k.failed[r] = time.Now()
	}
}

func (k *kdcs) noAnswer(realm, why string) error {
	return &Error{Text: fmt.Sprintf("no KDC of the realm %s answers (%s)", realm, why), Fix: "check the KDCs, and their addresses in " + k.conf.Path, cause: ErrNoKDC}
}

// kdcAnswer is a reply, a refusal, or why a KDC has sent neither.
type kdcAnswer struct {
	route   route
	reply   []byte
	refusal *messages.KRBError
	err     error
}

// ask returns the first answer of a KDC of the realm. With a route in first, it begins there, and asks no other KDC while one is only slow:
// each copy of a request with a wrong key would count as a failed login.
func (k *kdcs) ask(realm string, request []byte, first *route) (kdcAnswer, error) {
	k.slots <- struct{}{}
	defer func() { <-k.slots }()
	ctx, cancel := context.WithTimeout(context.Background(), askLimit)
	defer cancel()
	routes, err := k.routes(ctx, realm)
	if err != nil {
		return kdcAnswer{}, err
	}
	if first != nil {
		routes = slices.Insert(slices.DeleteFunc(routes, func(r route) bool { return r == *first }), 0, *first)
	}
	answers := make(chan kdcAnswer, len(routes))
	var causes []string
	for asked, failed := 0, 0; failed < len(routes); {
		var slow <-chan time.Time
		if asked < len(routes) {
			r := routes[asked]
			go func() { answers <- r.ask(ctx, request) }()
			if asked++; first == nil {
				slow = time.After(nextKDCAfter)
			}
		}
		select {
		case <-slow:
			k.note(routes[asked-1], true)
		case a := <-answers:
			if k.note(a.route, a.err != nil); a.err == nil {
				return a, nil
			}
			if failed++; a.route.network == "tcp" {
				causes = append(causes, a.route.address+": "+networkCause(a.err))
			}
		}
	}
	slices.Sort(causes)
	return kdcAnswer{}, k.noAnswer(realm, strings.Join(causes, "; "))
}

// networkCause is the text of an error without the local port, which differs each time.
func networkCause(err error) string {
	if errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded) {
		return "no answer within " + askLimit.String()
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		err = op.Err
	}
	return err.Error()
}

func (r route) ask(ctx context.Context, request []byte) kdcAnswer {
	a := kdcAnswer{route: r}
	var d net.Dialer
	nc, err := d.DialContext(ctx, r.network, r.address)
	if a.err = err; err != nil {
		return a
	}
	defer nc.Close() //nolint:errcheck // the answer has been read
	defer context.AfterFunc(ctx, func() { _ = nc.SetDeadline(time.Unix(1, 0)) })()
	if r.network == "tcp" {
		a.reply, a.err = askStream(nc, request)
	} else {
		a.reply, a.err = askDatagram(nc, request)
	}
	if a.err == nil {
		a.refusal, a.err = parseRefusal(a.reply)
	}
	return a
}

func askStream(nc net.Conn, request []byte) ([]byte, error) {
	if _, err := nc.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(request))), request...)); err != nil {
		return nil, err
	}
	var prefix [4]byte
	if _, err := io.ReadFull(nc, prefix[:]); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(prefix[:])
	if size > maxMessage {
		return nil, errors.New("the answer is not that of a KDC")
	}
	reply := make([]byte, size)
	_, err := io.ReadFull(nc, reply)
	return reply, err
}

func askDatagram(nc net.Conn, request []byte) ([]byte, error) {
	if _, err := nc.Write(request); err != nil {
		return nil, err
	}
	reply := make([]byte, 64<<10)
	n, err := nc.Read(reply)
	return reply[:n], err
}

// parseRefusal returns the error in an answer, nil if it is a reply. err means that another KDC has to be asked.
func parseRefusal(answer []byte) (_ *messages.KRBError, err error) {
	const asReply, tgsReply = 0x6b, 0x6d // their first bytes
	defer guard(&err)
	var e messages.KRBError
	switch {
	case len(answer) > 0 && (answer[0] == asReply || answer[0] == tgsReply):
		return nil, nil // see above
	case e.Unmarshal(answer) != nil:
		return nil, errors.New("the answer is not that of a KDC")
	case e.ErrorCode == errorcode.KRB_ERR_RESPONSE_TOO_BIG, e.ErrorCode == errorcode.KDC_ERR_SVC_UNAVAILABLE:
		return nil, errors.New(errorcode.Lookup(e.ErrorCode))
	}
	return &e, nil
}
