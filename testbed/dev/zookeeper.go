package dev

import (
	"sync"

	"baton/testbed/simbroker"
	"baton/testbed/simzk"
)

// embeddedZooKeeper is the ZooKeeper of a simulated cluster. After a restart it has the same address, and no data.
type embeddedZooKeeper struct {
	options simzk.Options
	network simbroker.Network
	addr    string
	stop    func() // set by start
}

func (z *embeddedZooKeeper) start() error {
	server, err := simzk.New(z.options)
	if err != nil {
		return err
	}
	var serving sync.WaitGroup
	z.stop = sync.OnceFunc(func() {
		_ = server.Close()
		serving.Wait()
	})
	l, err := z.network.Listen(z.addr)
	if err != nil {
		z.stop()
		return err
	}
	z.addr = l.Addr().String()
	serving.Go(func() { _ = server.Serve(l) })
	return nil
}
