package probe

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/wire"
)

// maxAnswer limits the size of a response. Another server's first four bytes could be read as a huge size.
const maxAnswer = 16 << 20

// Connect connects to a broker. The connection has one deadline for all its requests.
func (p Prober) Connect(ctx context.Context, addr string) (*wire.Conn, error) {
	nc, err := p.Open(ctx, addr)
	if err != nil {
		return nil, err
	}
	c := wire.NewConn(nc)
	c.ClientID, c.MaxResponse = "baton-check", maxAnswer
	return c, nil
}

// Ask sends a request on a connection of Connect, and returns its response.
func Ask[R kmsg.Response](c *wire.Conn, req kmsg.Request) (R, error) {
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
