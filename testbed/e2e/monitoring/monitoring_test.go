// Package monitoring tests the alert rules and the dashboard's queries with promtool, on the metrics of running Batons.
package monitoring

import (
	"slices"
	"testing"
)

const (
	activeController = "Active controller"
	zooKeeperLatency = "ZooKeeper: response time, 99th percentile"
)

var (
	aboutBatons = []string{"Event loop: utilisation", "Last takeover: end of each phase", "Standbys that can take over quickly"}
	aboutLogs   = []string{"Disk use", "Size of the logs", "Traffic"}
)

// emptyExcept expects that no other panel has a value. So a new panel counts as unknown until a test says otherwise.
func (s *site) emptyExcept(known ...string) {
	for title, queries := range s.panels {
		for _, query := range queries {
			if !slices.Contains(known, title) {
				s.expect("(" + query + ") >= 0") // NaN is no value
			}
		}
	}
}

// filledExcept expects that each query of the other panels has a value.
func (s *site) filledExcept(empty ...string) {
	for title, queries := range s.panels {
		for _, query := range queries {
			if !slices.Contains(empty, title) {
				s.expect("group("+query+")", object{"labels": "{}", "value": 1})
			}
		}
	}
}

func TestActiveBatonsUntilNoneIsLeft(t *testing.T) {
	play(t, func(s *site) {
		s.takeOver()
		s.pass(17)
		s.haveFired()
		s.filledExcept("Time until a disk is full", zooKeeperLatency) // no disk grows, and requests take no fake time
		for _, title := range []string{"Offline brokers", "Offline partitions", "Lost records, 24 h"} {
			s.shows(title, 0)
		}

		s.crash(3)
		s.pass(7)
		incident := []string{"BatonVerdictCritical", "BatonOfflinePartitions", "BatonBrokerOffline"}
		s.firing(incident...)
		s.shows("Offline brokers", 1)
		s.shows("Offline partitions", 1)

		s.stopBaton()
		s.pass(1)
		s.firing(incident...)
		must(s, s.brokers[2].Start(s.Context()))
		s.pass(7)
		s.firing()
		s.haveFired(incident...)

		s.stopBaton()
		s.pass(7)
		s.firing("BatonNoneRunning")
		s.emptyExcept(activeController)

		s.startBaton(3)
		s.pass(2)
		s.firing()
	})
}

func TestWatchingBatons(t *testing.T) {
	play(t, func(s *site) {
		known := slices.Concat(aboutBatons, aboutLogs, []string{activeController})
		s.scrape()
		s.emptyExcept(known...)
		s.expect(s.panels["Traffic"][0]) // it takes two measurements

		s.takeOver() // the controller of a simulated broker elects no leaders
		s.pass(2)
		s.handBack()
		s.pass(2)
		s.haveFired()

		s.crash(3)
		s.pass(7)
		s.expect("count(baton_verdict == 2)", object{"labels": "{}", "value": 2})
		s.firing("BatonVerdictCritical")
		s.emptyExcept(known...)

		s.stopBaton()
		s.pass(1)
		s.firing("BatonVerdictCritical")
		s.stopBaton()
		s.pass(7)
		s.firing("BatonNoneRunning")
		s.haveFired("BatonVerdictCritical", "BatonNoneRunning")
	})
}

// The active Baton keeps its role and its last counts until ZooKeeper says that its session has ended.
func TestBatonsWithoutZooKeeper(t *testing.T) {
	play(t, func(s *site) {
		s.takeOver()
		s.pass(3)
		must(s, s.zooKeeper.Close())
		s.pass(8)
		s.firing("BatonVerdictCritical")
		s.emptyExcept(slices.Concat(aboutBatons, aboutLogs, []string{zooKeeperLatency})...)
	})
}
