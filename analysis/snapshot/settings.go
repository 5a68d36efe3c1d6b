package snapshot

import (
	"fmt"
	"slices"
	"strings"

	"baton/internal/ordered"
	"baton/internal/phrase"
)

// SettingDifference is a cluster-wide setting that differs between the brokers, or that Baton's file switches off.
type SettingDifference struct {
	Key     string             `json:"key"`     // the setting
	Used    string             `json:"used"`    // the value that Baton uses
	Brokers map[string][]int32 `json:"brokers"` // the ids of the brokers by their values
}

// ByFile reports whether Baton's file makes the difference.
func (d SettingDifference) ByFile() bool { return len(d.Brokers) == 1 }

// Text says who has which value.
func (d SettingDifference) Text() string {
	if d.ByFile() {
		return fmt.Sprintf("%s is true on the brokers, but Baton's file switches it off", d.Key)
	}
	const named = 10
	values := phrase.Each(ordered.Keys(d.Brokers), func(value string) string {
		return value + " on " + phrase.BrokerList(d.Brokers[value], named)
	})
	return fmt.Sprintf("%s is %s, so Baton uses %s", d.Key, strings.Join(values, " and "), d.Used)
}

// Fix says how the difference ends.
func (d SettingDifference) Fix() string {
	if d.ByFile() {
		return "remove " + d.Key + " from Baton's file and reload it, or switch it off on the brokers, too"
	}
	return "give all brokers the same " + d.Key + ", in server.properties and in their dynamic settings"
}

// SwitchesUncleanOn reports whether unclean elections are off only because of brokers that do not remain registered.
func (s *Static) SwitchesUncleanOn(remains func(broker int32) bool) bool {
	return slices.ContainsFunc(s.Differences, func(d SettingDifference) bool {
		return d.Key == "unclean.leader.election.enable" && !d.ByFile() && !slices.ContainsFunc(d.Brokers["false"], remains)
	})
}
