package address

import (
	"context"
	"encoding/binary"
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/admin/check"
	"baton/cluster"
	"baton/cluster/published"
	"baton/config"
	"baton/kafka/wire"
)

// answerAsBaton is Baton 7 at baton:1, beside broker 1 at kafka:1.
func answerAsBaton(nc net.Conn) {
	defer nc.Close()
	for frame, err := wire.ReadFrame(nc, nil, wire.MaxFrame); err == nil; frame, err = wire.ReadFrame(nc, nil, wire.MaxFrame) {
		resp := map[kmsg.Key]kmsg.Response{
			kmsg.ApiVersions: &kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: kmsg.Metadata.Int16(), MaxVersion: 2}}},
			kmsg.Metadata:    &kmsg.MetadataResponse{Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1, Host: "kafka", Port: 1}}},
			kmsg.DescribeConfigs: &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{{
				Configs: []kmsg.DescribeConfigsResponseResourceConfig{{Name: published.NodeID, Value: new("7")},
					{Name: published.Listener, Value: new("APPS")}, {Name: published.Address, Value: new("baton:1")}}}}},
		}[kmsg.Key(binary.BigEndian.Uint16(frame))]
		resp.SetVersion(int16(binary.BigEndian.Uint16(frame[2:])))
		out := resp.AppendTo(append(make([]byte, 4), frame[4:8]...))
		binary.BigEndian.PutUint32(out, uint32(len(out)-4))
		_, _ = nc.Write(out)
	}
}

func TestEachAddressFamilyIsTried(t *testing.T) {
	brokers := &seed{brokers: []cluster.Broker{{ID: 1, Endpoints: []cluster.Endpoint{{Host: "kafka", Port: 1}}}}}
	absent, closed := &net.AddrError{Err: "no suitable address found"}, syscall.ECONNREFUSED
	for _, c := range []struct {
		ipv4, ipv6 error
		level      check.Level
		why        string
	}{
		{nil, nil, check.OK, "works"},
		{nil, absent, check.OK, "works"},
		{absent, nil, check.OK, "works"},
		{nil, syscall.ENETUNREACH, check.OK, "works"},
		{nil, closed, check.Warn, "prefers IPv6"},
		{closed, nil, check.Fail, "only IPv4"},
		{absent, closed, check.Fail, "refused"},
	} {
		client := Client{Protocol: config.Plaintext, Network: func(_ context.Context, family, _ string) (net.Conn, error) {
			if err := map[string]error{"tcp4": c.ipv4, "tcp6": c.ipv6, "tcp": c.ipv6}[family]; err != nil {
				return nil, &net.OpError{Op: "dial", Err: err}
			}
			near, far := net.Pipe()
			go answerAsBaton(far)
			return near, nil
		}}
		f := client.judgeWay(brokers, "baton:1", func(addr string) visit { return client.visitEachFamily(t.Context(), addr) })
		if f.Level != c.level || !strings.Contains(f.Detail, c.why) {
			t.Errorf("IPv4 %v, IPv6 %v: %+v", c.ipv4, c.ipv6, f)
		}
		if err := New(Options{Client: client}).tryNode(t.Context(), "baton:1"); (err != nil) != (c.level == check.Fail) {
			t.Errorf("IPv4 %v, IPv6 %v: a status finds %v", c.ipv4, c.ipv6, err)
		}
	}
}
