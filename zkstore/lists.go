package zkstore

import (
	"context"
	"slices"

	"baton/zkstore/znode"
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
	return slices.Contains(l.paths, path) || l.withChildren && slices.Contains(l.paths, znode.ParentOf(path))
}

// watchedLists are in the order in which they are read, the most urgent first.
func watchedLists() []watchedList {
	return append([]watchedList{
		{paths: []string{znode.PathBrokerIDs}, withChildren: true, loaded: true, read: (*runner).brokers},
		{paths: []string{znode.PathBrokerConfigs}, withChildren: true, read: (*runner).defaults},
		{paths: []string{znode.PathPreferred}, read: (*runner).preferred},
		{paths: []string{znode.PathConfigChanges}, read: (*runner).quotaChanges},
		{paths: []string{znode.PathDeleteTopics, znode.PathReassign}, read: (*runner).work},
		{paths: []string{znode.PathBatonIDs}, read: (*runner).batons},
		{paths: []string{znode.PathLogDirEvents}, withChildren: true, read: (*runner).logDirs},
		{paths: []string{znode.PathISRChanges}, withChildren: true, read: (*runner).isrChanges},
		{paths: []string{znode.PathTopics}, loaded: true, read: (*runner).topicList},
		{paths: []string{znode.PathJob}, read: (*runner).jobHead}, // after /config/changes, so that no change follows a comparison unnoticed
	}, ownLists()...)
}
