package simbroker

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// controlledShutdown sends ControlledShutdown like KafkaServer: on a separate connection, v3 without ApiVersions, with several tries.
// It succeeds if there is no error and no remaining partition. After the last try the broker stops anyway.
func (p *process) controlledShutdown(ctx context.Context) bool {
	for try := range p.opts.ShutdownTries {
		if try > 0 && !p.sleep(p.opts.ShutdownPause) {
			return false
		}
		err := p.sendControlledShutdown()
		if err == nil {
			return true
		}
		p.logf("controlled shutdown, try %d: %v", try+1, err)
		if ctx.Err() != nil {
			return false
		}
	}
	return false
}

func (p *process) sendControlledShutdown() error {
	type target struct {
		addr  string
		epoch int64
	}
	to, ok := ask(p, func() target { return target{p.controllerAddr(), p.epoch} })
	if !ok || to.addr == "" {
		return fmt.Errorf("the metadata cache knows no controller")
	}
	conn, err := p.dial(to.addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	req := kmsg.NewPtrControlledShutdownRequest()
	req.Version, req.BrokerID, req.BrokerEpoch = 3, p.opts.ID, to.epoch
	resp, err := (&link{p: p, conn: conn}).exchange(req)
	if err != nil {
		return err
	}
	cs := resp.(*kmsg.ControlledShutdownResponse)
	switch {
	case cs.ErrorCode != 0:
		return kerr.ErrorForCode(cs.ErrorCode)
	case len(cs.PartitionsRemaining) > 0:
		return fmt.Errorf("%d partitions remain", len(cs.PartitionsRemaining))
	}
	return nil
}
