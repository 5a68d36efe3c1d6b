package simbroker

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"
)

// A broker reads the throttles of all topics and its own rates when it starts. After that it reads only the entities that notifications
// below /config/changes name, so a write without a notification has no effect.

const (
	changesPath = "/config/changes"
	// configDelay is the longest time that real brokers have needed to apply a change.
	configDelay = 600 * ms
	// Notifications stay for changesKept. After each change, a real broker reads all of them for their age, and needs perChange for each.
	changesKept = 15 * time.Minute
	perChange   = 1500 * time.Microsecond
)

// readConfigs reads all entities. It returns the newest notification that they reflect.
func (s *session) readConfigs() (newest string, err error) {
	changes, _, err := s.conn.Children(s.path(changesPath))
	if err != nil {
		return "", err
	}
	topics, _, err := s.conn.Children(s.path("/config/topics"))
	if err != nil {
		return "", err
	}
	entities := s.brokerEntities()
	for _, topic := range topics {
		entities = append(entities, "topics/"+topic)
	}
	for _, entity := range entities {
		if err := s.readConfig(entity); err != nil {
			return "", err
		}
	}
	return slices.Max(append(changes, "")), nil
}

func (s *session) brokerEntities() []string {
	return []string{"brokers/<default>", fmt.Sprint("brokers/", s.p.opts.ID)}
}

func (s *session) readConfig(entity string) error {
	var znode struct{ Config map[string]string }
	err := s.readJSON("/config/"+entity, &znode)
	if err == nil {
		s.p.post(func() { s.p.configure(entity, znode.Config) })
	}
	return err
}

// readJSON reads a znode. One that is missing or unreadable counts as empty.
func (s *session) readJSON(path string, to any) error {
	data, _, err := s.conn.Get(s.path(path))
	if err != nil && !errors.Is(err, zk.ErrNoNode) && !errors.Is(err, zk.ErrNoAuth) && !errors.Is(err, zk.ErrInvalidPath) {
		return err
	}
	_ = json.Unmarshal(data, to)
	return nil
}

// followChanges processes the notifications after the given one, until the process ends.
func (s *session) followChanges(done string) {
	for {
		changes, _, changed, err := s.conn.ChildrenW(s.path(changesPath))
		slices.Sort(changes)
		for _, name := range changes {
			if name > done && err == nil {
				if err = s.readChange(name); err == nil {
					done = name
				}
			}
		}
		if err == nil {
			s.purge(changes)
			select {
			case <-changed:
			case <-s.p.ctx.Done():
			}
		}
		if !s.p.sleep(max(configDelay, time.Duration(len(changes))*perChange)) {
			return
		}
	}
}

// purge deletes the expired notifications, which come first. After an error, the next change leads to another attempt.
func (s *session) purge(changes []string) {
	for _, name := range changes {
		path := s.path(changesPath + "/" + name)
		exists, stat, err := s.conn.Exists(path)
		if err != nil || exists && time.Since(time.UnixMilli(stat.Ctime)) <= changesKept {
			return
		}
		_ = s.conn.Delete(path, -1) // another broker may have been first
	}
}

func (s *session) readChange(name string) error {
	var change struct {
		Entity string `json:"entity_path"`
	}
	if err := s.readJSON(changesPath+"/"+name, &change); err != nil {
		return err
	}
	if !strings.HasPrefix(change.Entity, "topics/") && !slices.Contains(s.brokerEntities(), change.Entity) {
		return nil
	}
	return s.readConfig(change.Entity)
}
