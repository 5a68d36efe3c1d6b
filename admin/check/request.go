package check

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/wire"
)

// maxAnswer limits the size of a response. Another server's first four bytes could be read as a huge size.
const maxAnswer = 16 << 20

// dial connects to a broker. The connection has one deadline for all its requests.
func (p Prober) dial(ctx context.Context, addr string) (*wire.Conn, error) {
	nc, err := p.open(ctx, addr, p.Dial)
	if err != nil {
		return nil, err
	}
	c := wire.NewConn(nc)
	c.ClientID, c.MaxResponse = "baton-check", maxAnswer
	return c, nil
}

// ask sends a request on a connection of dial, and returns its response.
func ask[R kmsg.Response](c *wire.Conn, req kmsg.Request) (R, error) {
	name := kmsg.NameForKey(req.Key())
	resp, err := c.Ask(context.Background(), req)
	r, ok := resp.(R)
	switch {
	case err != nil:
		err = fmt.Errorf("%s: %w", name, describeFailure(err))
	case !ok:
		err = fmt.Errorf("%s: answered by %T", name, resp)
	}
	return r, err
}

// describeFailure adds to the error of a request how far it got, which tells an operator whether the address is a broker's at all.
func describeFailure(err error) error {
	e, ok := errors.AsType[*wire.RequestError](err)
	if !ok {
		return err
	}
	switch e.Failure {
	case wire.NoResponse:
		return fmt.Errorf("no response: %w", err)
	case wire.NotKafka:
		return errors.New("the response is not from a Kafka broker")
	case wire.Incomplete:
		return fmt.Errorf("incomplete response: %w", err)
	case wire.Invalid:
		return fmt.Errorf("invalid response: %w", err)
	}
	return err
}
