package check

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/internal/phrase"
	"baton/kafka/wire"
	"baton/zkstore"
)

// ConsumerQuota is the quota that brokers apply when Baton measures logs.
type ConsumerQuota struct {
	zkstore.ConsumerQuota
	Err string // why it is unknown
}

const (
	// ampleQuota is the rate that check proposes, in bytes a second. A broker does not send measurements faster.
	ampleQuota = 1 << 30
	// staticQuotaKey is the quota of client ids without one in ZooKeeper, on brokers before 3.0.
	staticQuotaKey = "quota.consumer.default"
)

// quotaUser is the name under which Baton's quota is stored: its principal without the type.
func (f *Facts) quotaUser() string {
	_, name, _ := strings.Cut(f.principal(), ":")
	return name
}

func (f *Facts) readConsumerQuota(ctx context.Context, r Reader) {
	var err error
	if f.ConsumerQuota.ConsumerQuota, err = r.ConsumerQuota(ctx, f.quotaUser(), wire.ClientID); err != nil {
		f.ConsumerQuota.Err = err.Error()
	}
}

// consumerQuota warns of a quota that can throttle the measurement of logs, and so delay elections after a restart.
func (e *evaluation) consumerQuota() {
	const item = "consumer quota"
	q := e.ConsumerQuota
	for _, b := range e.Brokers {
		if rate, err := strconv.ParseFloat(b.Configs[staticQuotaKey], 64); err == nil && q.Path == "" && rate < ampleQuota {
			q.Path, q.BytesPerSecond = fmt.Sprintf("%s of broker %d", staticQuotaKey, b.ID), rate
		}
	}
	switch {
	case q.Err != "":
		e.add(Warn, item, "correct the znode, or allow Baton to read it", "it is unknown whether brokers throttle Baton: %s", q.Err)
	case q.Path != "" && (q.Shared || q.BytesPerSecond < ampleQuota):
		shared := ""
		if q.Shared {
			shared = ", together with all other consumers of that user"
		}
		e.add(Warn, item, e.quotaOverride(), "brokers limit client id %s of user %s to %.0f bytes a second%s (%s): "+
			"elections after a restart can wait for throttled measurements of logs",
			wire.ClientID, e.quotaUser(), q.BytesPerSecond, shared, q.Path)
	}
}

// quotaOverride returns the command that gives Baton a quota of its own, with the highest precedence.
func (e *evaluation) quotaOverride() string {
	target := "--zookeeper " + phrase.Quote(strings.Join(e.Config.ZooKeeperServers, ",")+e.Config.ZooKeeperChroot)
	for _, b := range e.Brokers {
		if _, served := b.APIs[kmsg.AlterClientQuotas.Int16()]; served { // from 2.6 on; the tool of 3.0 has no other way
			target = "--bootstrap-server " + phrase.Quote(b.Addr)
			break
		}
	}
	return fmt.Sprintf("kafka-configs %s --alter --entity-type users --entity-name %s --entity-type clients --entity-name %s "+
		"--add-config consumer_byte_rate=%d", target, phrase.Quote(e.quotaUser()), wire.ClientID, ampleQuota)
}
