package backup

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"baton/internal/ordered"
	"baton/internal/phrase"
	"baton/internal/sensitive"
	"baton/zkstore/znode"
)

// This file says what a restore would take back. No text has the content of a user, a token or a password.

// Assignments has the replicas of each partition, by topic.
type Assignments map[string]map[int32][]int32

// Assignments returns the topics of the backup. One with an invalid znode has no partitions.
func (b *Backup) Assignments() Assignments {
	all := Assignments{}
	for _, z := range b.znodes {
		if znode.ParentOf(z.Path) == znode.PathTopics {
			_, parts, _ := znode.DecodeTopic(z.Data)
			replicas := make(map[int32][]int32, len(parts))
			for _, p := range parts {
				replicas[p.Number] = p.Assignment.Replicas
			}
			all[znode.LastElement(z.Path)] = replicas
		}
	}
	return all
}

// TakenBackBy describes what changes if the topics return to those of a backup.
func (now Assignments) TakenBackBy(old Assignments) (changes []string) {
	for _, topic := range ordered.Keys(now) {
		before, known := old[topic]
		moved := 0
		for number, replicas := range before {
			current, ok := now[topic][number]
			if ok && !slices.Equal(slices.Sorted(slices.Values(replicas)), slices.Sorted(slices.Values(current))) {
				moved++
			}
		}
		if !known {
			changes = append(changes, "topic "+topic+" is missing in the backup")
		} else if len(before) != len(now[topic]) {
			changes = append(changes, fmt.Sprintf("topic %s goes back from %s to %d", topic, phrase.Many(len(now[topic]), "partition"), len(before)))
		}
		if moved > 0 {
			changes = append(changes, fmt.Sprintf("topic %s gets its earlier replicas for %s", topic, phrase.Many(moved, "partition")))
		}
	}
	for _, topic := range ordered.Keys(old) {
		if _, exists := now[topic]; !exists {
			changes = append(changes, "topic "+topic+" returns")
		}
	}
	return changes
}

// settingsOf returns the znodes with settings, users, ACLs and tokens.
func (b *Backup) settingsOf() map[string][]byte {
	all := map[string][]byte{}
	for _, z := range b.znodes {
		if isDescribing(z.Path) && !znode.IsBelow(z.Path, znode.PathTopics) && len(z.Data) > 0 {
			all[z.Path] = z.Data
		}
	}
	return all
}

// SettingsTakenBackBy describes which settings, users and ACLs of this backup an older one would change. deletes is true if brokers may
// delete records by the old settings that they keep now.
func (b *Backup) SettingsTakenBackBy(old *Backup) (changes []string, deletes bool) {
	now, before := b.settingsOf(), old.settingsOf()
	both := maps.Clone(now)
	maps.Copy(both, before)
	for _, path := range ordered.Keys(both) {
		switch {
		case bytes.Equal(now[path], before[path]):
		case znode.IsBelow(path, znode.PathConfig):
			changes = append(changes, settingChanges(path, now[path], before[path])...)
			deletes = deletes || keepsLess(before[path], now[path])
		case znode.IsBelow(path, znode.PathTokens):
			changes = append(changes, "a delegation token "+fate(now[path], before[path]))
		default:
			changes = append(changes, "the znode "+path+" with Kafka's ACLs "+fate(now[path], before[path]))
		}
	}
	return changes, deletes
}

// isRetention reports whether a setting of a topic or of brokers says which records are deleted.
func isRetention(key string) bool {
	return slices.Contains([]string{"retention.ms", "retention.bytes", "cleanup.policy"}, strings.TrimPrefix(key, "log."))
}

// keepsLess compares two znodes below /config. A missing value counts as lower and as higher, because its default is unknown.
func keepsLess(data, otherData []byte) bool {
	own, _ := znode.DecodeConfig(data) // an invalid znode has no values
	other, _ := znode.DecodeConfig(otherData)
	return slices.ContainsFunc(slices.Concat(ordered.Keys(own), ordered.Keys(other)), func(key string) bool {
		limit, err := strconv.ParseInt(valueText(own[key]), 10, 64)
		otherLimit, otherErr := strconv.ParseInt(valueText(other[key]), 10, 64)
		keepsAll := err == nil && (limit < 0 || otherErr == nil && otherLimit >= 0 && limit >= otherLimit)
		return isRetention(key) && !bytes.Equal(own[key], other[key]) && !keepsAll
	})
}

// Retentions describes the backup's settings by which brokers delete records.
func (b *Backup) Retentions() (all []string) {
	settings := b.settingsOf()
	for _, path := range ordered.Keys(settings) {
		values, _ := znode.DecodeConfig(settings[path]) // other znodes have none
		for _, key := range ordered.Keys(values) {
			if value := valueText(values[key]); isRetention(key) && value != "-1" {
				all = append(all, fmt.Sprintf("%s: %s=%s", entityOf(path), key, value))
			}
		}
	}
	return all
}

// entityOf names whose settings a znode below /config has.
func entityOf(path string) string {
	kind, name, _ := strings.Cut(strings.TrimPrefix(path, znode.PathConfig+"/"), "/")
	return strings.TrimSuffix(kind, "s") + " " + name
}

func fate(now, before []byte) string {
	switch {
	case before == nil:
		return "is missing in the backup"
	case now == nil:
		return "was deleted, and returns"
	}
	return "goes back to its earlier content"
}

// settingChanges compares the znodes of an entity below /config.
func settingChanges(path string, nowData, beforeData []byte) (changes []string) {
	entity := entityOf(path)
	now, errNow := znode.DecodeConfig(nowData)
	before, errBefore := znode.DecodeConfig(beforeData)
	if errNow != nil || errBefore != nil {
		return []string{"the znode of " + entity + " " + fate(nowData, beforeData)}
	}
	both := znode.Object{}
	maps.Copy(both, now)
	maps.Copy(both, before)
	for _, key := range ordered.Keys(both) {
		switch {
		case bytes.Equal(now[key], before[key]):
		case !znode.IsBelow(path, znode.PathTopicConfigs) && (sensitive.Name(key) || strings.HasPrefix(key, "SCRAM-")):
			changes = append(changes, fmt.Sprintf("%s: %s %s", entity, key, fate(now[key], before[key])))
		default:
			changes = append(changes, fmt.Sprintf("%s: %s goes back from %s to %s", entity, key, valueText(now[key]), valueText(before[key])))
		}
	}
	return changes
}

func valueText(value []byte) string {
	if value == nil {
		return "the default"
	}
	return phrase.Abridge(strings.Trim(string(value), `"`))
}
