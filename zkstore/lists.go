package zkstore

import (
	"context"
	"slices"
)

// watchedList is a part of the cluster's data that Run reads as a whole after any change of it.
type watchedList struct {
	paths        []string
	withChildren bool // the contents of the znodes directly below belong to it, too
	loaded       bool // Load returns all of it. The others are read when Run begins.
	// read delivers what is new since the last delivery.
	read func(*runner, context.Context) (changed bool, err error)
}

// has says whether a change of the znode concerns the list.
func (l *watchedList) has(path string) bool {
	return slices.Contains(l.paths, path) || l.withChildren && slices.Contains(l.paths, parentOf(path))
}

// watchedLists are in the order in which they are read, the most urgent first.
func watchedLists() []watchedList {
	return append([]watchedList{
		{paths: []string{pathBrokerIDs}, withChildren: true, loaded: true, read: (*runner).brokers},
		{paths: []string{pathBrokerDefaults}, loaded: true, read: (*runner).defaults},
		{paths: []string{pathPreferred}, read: (*runner).preferred},
		{paths: []string{pathConfigChanges}, read: (*runner).quotaChanges},
		{paths: []string{pathDeleteTopics, pathReassign}, read: (*runner).work},
		{paths: []string{pathBatonIDs}, read: (*runner).batons},
		{paths: []string{pathLogDirEvents}, withChildren: true, read: (*runner).logDirs},
		{paths: []string{pathISRChanges}, withChildren: true, read: (*runner).isrChanges},
		{paths: []string{pathTopics}, loaded: true, read: (*runner).topicList},
		{paths: []string{pathJob}, read: (*runner).jobHead}, // after /config/changes, so that no change follows a comparison unnoticed
	}, ownLists()...)
}
