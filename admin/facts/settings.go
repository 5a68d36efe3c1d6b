package facts

// This file gives every source the cluster-wide settings that config.Config.Cluster has chosen.

import (
	"fmt"
	"slices"
	"strconv"

	"baton/analysis/snapshot"
	"baton/cluster/topicsettings"
	"baton/config"
	"baton/controller/api"
	"baton/kafka/consumer"
)

// FilesCount says why Baton's files decide about the cluster-wide settings.
const FilesCount = "the brokers deny Baton DescribeConfigs, so it takes the cluster-wide settings from its files, and misses their changes"

// WithCluster returns the planner's settings with the cluster-wide ones.
func WithCluster(s api.Settings, cl *config.Cluster) api.Settings {
	s.UncleanElection, s.UncleanFixed = cl.UncleanLeaderElection, cl.UncleanFixed
	s.MinISR, s.MinISRFixed, s.OwnMinISR = int32(cl.MinInsyncReplicas), cl.MinISRFixed, int32(cl.OwnMinISR)
	s.Partitions, s.Factor, s.DeleteTopics = int32(cl.NumPartitions), int16(cl.DefaultReplicationFactor), cl.DeleteTopic
	s.QuotaWindow = api.Millis(cl.QuotaWindows) * api.Millis(cl.QuotaWindowSize.Milliseconds())
	s.AutoRebalance, s.RebalancePercent = cl.AutoLeaderRebalance, cl.ImbalancePercentage
	s.RebalanceEvery = api.Millis(cl.ImbalanceCheckInterval.Milliseconds())
	inherited := topicsettings.InheritFrom(cl.Value)
	inherited.Release = s.Inherited.Release
	s.Inherited = inherited
	return s
}

// Follow gives the source the cluster-wide settings, by the answers of the registered brokers. While one of them is the controller, its own
// value decides about unclean elections: an answer that hid such an election would have an operator consent to less than the real harm.
func (s *Source) Follow(answers []config.Answer, controller snapshot.Controller) {
	cl := s.Config.Cluster(answers)
	s.Settings, s.transactions = WithCluster(s.Settings, cl), consumer.Cluster{Longest: cl.LongestTransaction, NoACLs: cl.NoACLs}
	s.settings = snapshot.SettingsFacts{UncleanFromBrokers: cl.FromBrokers(config.UncleanKey),
		MinISRFromBrokers: cl.FromBrokers(config.MinISRKey), Differences: Differences(cl),
		InternalFactors: InternalFactors(answers, len(answers))}
	if !s.Config.States(config.MinISRKey) {
		s.settings.Assumed = lacksMinISR(answers)
	}
	i := slices.IndexFunc(answers, func(a config.Answer) bool {
		return controller.Kind == snapshot.BrokerController && controller.Holder != nil && a.Broker == *controller.Holder
	})
	if i < 0 {
		return
	}
	if its := new(config.Config).Cluster(answers[i : i+1]); its.FromBrokers(config.UncleanKey) {
		s.Settings.UncleanElection, s.Settings.UncleanFixed, s.settings.UncleanFromBrokers = its.UncleanLeaderElection, its.UncleanFixed, true
	}
}

// lacksMinISR returns why the highest min.insync.replicas of the brokers is unknown, "" if it is known. A proxy may leave out keys.
func lacksMinISR(answers []config.Answer) string {
	if len(answers) == 0 {
		return "no broker has shown its settings"
	}
	for _, a := range answers {
		if a.Values == nil {
			return fmt.Sprintf("broker %d does not show its settings", a.Broker)
		} else if _, err := strconv.ParseInt(a.Values[config.MinISRKey], 10, 32); err != nil {
			return fmt.Sprintf("the settings of broker %d have no number for it", a.Broker)
		}
	}
	return ""
}

// Differences returns the settings in which Baton does not behave like each broker.
func Differences(cl *config.Cluster) (out []snapshot.SettingDifference) {
	for _, d := range cl.Differences {
		out = append(out, snapshot.SettingDifference(d))
	}
	return out
}

// InternalFactors returns the replication factors with which brokers create their internal topics, if they have shown them, and if
// so many brokers are too few.
func InternalFactors(answers []config.Answer, brokers int) map[string]int {
	all := map[string]int{}
	for _, t := range snapshot.InternalTopics {
		var factors []int
		for _, a := range answers {
			factor, _ := strconv.Atoi(a.Values[t.FactorKey]) // 0 if it is hidden
			factors = append(factors, factor)
		}
		if len(factors) > 0 && slices.Min(factors) > brokers { // any broker can create the topic
			all[t.Name] = slices.Min(factors)
		}
	}
	return all
}
