package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// same compares all that ZooKeeper says of partitions after a scenario with what it said when another controller had played it.
func (r *rig) same(ctx context.Context, scenario string) error {
	if !r.compared {
		return nil
	}
	states, err := r.layout.states(ctx, r.zooKeeper.addrs[0])
	if err != nil {
		return err
	}
	for i := range states {
		states[i].ControllerEpoch = 0 // each claim has its own
		states[i].LeaderEpoch -= 100 * r.begun
	}
	mine := outcome{r.size(), scenario}
	theirs, ok := outcomes[mine]
	if !ok {
		outcomes[mine] = ended{r.who.name, states}
		return nil
	}
	// A controller that continues a reassignment raises its leader epoch.
	epochs := r.who.name != withJob && theirs.who != withJob
	for i := range states {
		s, t := states[i], theirs.states[i]
		if s.Version != t.Version || s.Leader != t.Leader || epochs && s.LeaderEpoch != t.LeaderEpoch || !slices.Equal(s.ISR, t.ISR) {
			topic, number := r.layout.partition(i)
			return errors.Join(errDiffers, fmt.Errorf("%s: %s-%d: %s has %+v, %s had %+v", scenario, topic, number, r.who.name, s, theirs.who, t))
		}
	}
	return nil
}

type outcome struct{ size, scenario string }

type ended struct {
	who    string
	states []state
}

var (
	// outcomes are the first controller's, which the others have to arrive at too.
	outcomes   = map[outcome]ended{}
	errDiffers = errors.New("speed without the same outcome does not count")
)
