package check

import (
	"encoding/binary"
	"io"
	"net"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/cluster"
	"baton/kafka/wire"
)

// answerWithDisks answers the requests of Prober.broker as a broker with three disks, and without DescribeConfigs.
func answerWithDisks(c net.Conn, version int16) {
	for _, resp := range []kmsg.Response{
		&kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: int16(kmsg.DescribeLogDirs), MaxVersion: version}}},
		&kmsg.DescribeLogDirsResponse{Version: version, Dirs: []kmsg.DescribeLogDirsResponseDir{
			{Dir: "/a", TotalBytes: 1000, UsableBytes: 101},
			{Dir: "/b", TotalBytes: 1000, UsableBytes: 100},
			{Dir: "/c", TotalBytes: -1, UsableBytes: -1, ErrorCode: kerr.KafkaStorageError.Code},
		}},
	} {
		var head struct{ Size, KeyAndVersion, Correlation int32 }
		if binary.Read(c, binary.BigEndian, &head) != nil {
			return
		}
		io.CopyN(io.Discard, c, int64(head.Size)-8)
		c.Write(wire.AppendResponse(nil, head.Correlation, resp))
	}
}

func TestFullAndFailedDisks(t *testing.T) {
	const failed = "failed: /c on broker 1"
	for version, want := range map[int16][]string{1: {failed}, 4: {failed, "nearly full: /b on broker 1 (90 %)"}} {
		host, port, _ := serve(t, func(c net.Conn) { answerWithDisks(c, version) })
		b := Broker{Broker: cluster.Broker{ID: 1, Endpoints: []cluster.Endpoint{{Listener: "INTERNAL", Host: host, Port: port}}}}
		c := parse(t)
		Prober{}.broker(t.Context(), &b, "INTERNAL", c)
		var got []string
		for _, f := range Evaluate(&Facts{Config: c, Brokers: []Broker{b}}).Findings {
			if f.Level == Warn && (f.Item == "disk space" || f.Item == "log directories") {
				got = append(got, f.Detail)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("version %d: got %q, want %q", version, got, want)
		}
	}
}
