package view

import (
	"context"
	"fmt"
	"slices"

	"baton/admin/facts"
	"baton/admin/facts/brokerview"
	"baton/cluster"
)

// Brokers in KRaft mode do not register in ZooKeeper. So while a KRaft controller has the role, the brokers are asked for the cluster.

// askBrokers begins with each address at which this process has seen a broker.
func (vw *View) askBrokers(ctx context.Context) (*brokerview.View, error) {
	var seeds []string
	if last := vw.listed.Load(); last != nil {
		seeds = slices.Clone(*last)
	}
	for _, h := range vw.Brokers.Hosts() {
		if h.Address != "" {
			seeds = append(seeds, h.Address)
		}
	}
	slices.Sort(seeds)
	v, err := vw.asker.Read(ctx, slices.Compact(seeds), vw.ClusterID())
	if err != nil {
		return nil, fmt.Errorf("%w. Name a broker with --bootstrap-server", err)
	}
	var listed []string
	for _, n := range v.Brokers {
		listed = append(listed, n.Addr())
	}
	vw.listed.Store(&listed)
	return v, nil
}

// BrokersUnderKRaft returns the brokers in the brokers' own list. It is nil if the registered ones are all, or all that can be found.
func (vw *View) BrokersUnderKRaft(ctx context.Context) (out []cluster.Broker) {
	if !facts.UnderKRaft(vw.Role.State().View) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, facts.Wait)
	defer cancel()
	if v, err := vw.askBrokers(ctx); err == nil { // the verdict has the error
		for _, n := range v.Brokers {
			out = append(out, n.Broker)
		}
	}
	return out
}
