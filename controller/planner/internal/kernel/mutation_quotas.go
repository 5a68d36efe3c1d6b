package kernel

import (
	"baton/cluster/quota"
	"baton/controller/api"

	"github.com/twmb/franz-go/pkg/kerr"
)

// MutationQuotas has the quotas on controller_mutation_rate.
type MutationQuotas struct {
	base
	quotas *quota.Limiter
}

func (mq *MutationQuotas) Reset(ctx *Context) {
	*mq = MutationQuotas{base: base{ctx: ctx}, quotas: quota.New()}
}

// Mutations is what one call has used of its client's quota on controller_mutation_rate (KIP-599). A call is charged for each partition
// after validation and before the write. Validation alone costs nothing. A write that fails is not refunded.
type Mutations struct {
	Caller api.Caller
	wait   api.Millis // the throttle time, counted from at
	at     api.Millis
}

// Charge charges a call's client for partitions. It returns an error if the quota does not allow them.
func (mq *MutationQuotas) Charge(c *Mutations, partitions int) *Rejection {
	wait, ok := mq.quotas.Charge(int64(mq.ctx.Now), int64(mq.ctx.Settings.QuotaWindow), c.Caller.Client, c.Caller.Strict, partitions)
	if !ok || wait > 0 {
		c.wait, c.at = api.Millis(wait), mq.ctx.Now
	}
	if !ok {
		return Refuse(kerr.ThrottlingQuotaExceeded, "The throttling quota has been exceeded.")
	}
	return nil
}

// Throttle returns the rest of the throttle time.
func (c *Mutations) Throttle(now api.Millis) api.Millis { return max(0, c.wait-(now-c.at)) }

// QuotasChanged applies the quotas that were read. An entity with an unreadable znode keeps its last one.
func (mq *MutationQuotas) QuotasChanged(e api.QuotasChanged) {
	for _, r := range e.Read {
		mq.quotas.Set(r.Entity, r.Rate)
	}
	mq.ctx.SetUnreadable(scopeQuotas, e.Bad)
}
