package address

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/admin/check"
	"baton/cluster"
	"baton/config"
	"baton/kafka/sasl"
	"baton/kafka/wire"
)

func TestWayToABaton(t *testing.T) {
	listing := func(clusterID string, port int32) *seed {
		return &seed{clusterID: clusterID, brokers: []cluster.Broker{{ID: 1, Endpoints: []cluster.Endpoint{{Host: "kafka1", Port: port}}}}}
	}
	brokers := listing("abc", 9092)
	baton := func(id int32, publishes string) visit {
		return visit{metadata: brokers, id: id, listener: "APPS", publishes: publishes}
	}
	dial := func(err error) visit { return visit{err: &net.OpError{Op: "dial", Err: err}} }
	_, fromHTTP := wire.ReadFrame(strings.NewReader("HTTP/1.1 400 Bad Request"), nil, maxSeedResponse)
	for _, c := range []struct {
		atA, atB visit
		why, fix string // without a fix, the way works
	}{
		{atA: baton(7, "a:1"), why: "Baton 7 gives clients of listener APPS the address a:1"},
		{atA: baton(7, "b:1"), atB: baton(7, "b:1"), why: "the address b:1, which works"},
		{atA: dial(context.DeadlineExceeded), why: "a firewall drops", fix: "open the port"},
		{atA: dial(syscall.ECONNREFUSED), why: "connection refused", fix: "open the port"},
		{atA: visit{err: io.EOF}, why: "no Baton answers with PLAINTEXT", fix: "open the port"},
		{atA: visit{err: fromHTTP}, why: "does not speak Kafka's protocol: it looks like HTTP", fix: "name the address"},
		{atA: visit{err: errNoBaton}, why: "a broker answers", fix: "the plan of `baton takeover`"},
		{atA: visit{err: fmt.Errorf("%w: %w", errNoMetadata, io.EOF)}, why: "not Metadata", fix: "reach the brokers"},
		{atA: visit{err: &sasl.LoginError{Mechanism: "PLAIN", Rejected: true, Cause: io.EOF}}, why: "login with PLAIN", fix: "`baton check`"},
		{atA: visit{metadata: listing("other", 9092), publishes: "b:1"}, why: "cluster other", fix: "name the address"},
		{atA: visit{metadata: listing("abc", 9093), publishes: "a:1"}, why: "another listener, or a proxy", fix: "name the address"},
		{atA: baton(7, ""), why: "does not publish listener APPS", fix: "`baton check`"},
		{atA: baton(7, "b:1"), atB: dial(&net.DNSError{Name: "b"}), why: "cannot resolve b", fix: "correct advertised.listeners"},
		{atA: baton(7, "b:1"), atB: visit{err: errNoBaton}, why: "and there: a broker", fix: "correct advertised.listeners"},
		{atA: baton(7, "b:1"), atB: baton(8, "b:1"), why: "where Baton 8 answers", fix: "correct advertised.listeners"},
	} {
		f := Client{Protocol: config.Plaintext}.judgeWay(brokers, "a:1", func(addr string) visit {
			return map[string]visit{"a:1": c.atA, "b:1": c.atB}[addr]
		})
		if fails := c.fix != ""; fails != (f.Level == check.Fail) || fails != strings.Contains(f.Fix, "do not publish this listener") ||
			!strings.Contains(f.Detail, c.why) || !strings.Contains(f.Fix, c.fix) {
			t.Errorf("want %q and %q, got %+v", c.why, c.fix, f)
		}
	}
}

// A load balancer accepts connections also if nothing is behind it.
func TestSilentPortIsNotReached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(Options{Client: Client{Network: func(context.Context, string, string) (net.Conn, error) {
			near, _ := net.Pipe()
			return near, nil
		}}})
		if why, _ := c.Client.whyUnreached(c.tryNode(t.Context(), "a:1")); !strings.Contains(why, "nothing answers in time") {
			t.Error(why)
		}
	})
}

// However many Batons do not answer, the command ends after one wait, in fake time.
func TestReachWaitsForAllBatonsTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := func(ctx context.Context, _, addr string) (net.Conn, error) {
			if strings.HasPrefix(addr, "dropped") {
				<-ctx.Done()
				return nil, &net.OpError{Op: "dial", Err: ctx.Err()}
			}
			near, far := net.Pipe()
			if addr == "kafka:1" {
				go answerWithoutContent(far)
			}
			return near, nil
		}
		c := New(Options{Bootstrap: []string{"dropped:9", "kafka:1"}, Client: Client{Network: network}, Progress: func(string) {}})
		start := time.Now()
		r, err := c.CheckReach(t.Context(), []string{"dropped:1", "dropped:2", "silent:1", "silent:2"})
		if took := time.Since(start); err != nil || r.OK != 0 || r.Failures != 4 || took != nextSeed+reachWait || took > 15*time.Second {
			t.Errorf("after %v: %+v, %v", took, r, err)
		}
	})
}

// answerWithoutContent gives an empty response to each request.
func answerWithoutContent(nc net.Conn) {
	defer nc.Close()
	for {
		frame, err := wire.ReadFrame(nc, nil, wire.MaxFrame)
		if err != nil {
			return
		}
		h, _, _ := wire.ParseRequestHeader(frame)
		resp := kmsg.ResponseForKey(h.Key)
		resp.SetVersion(h.Version)
		_, _ = nc.Write(wire.AppendResponse(nil, h.CorrelationID, resp))
	}
}
