package zkstore

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/internal/plaintext"
	"baton/zkstore/internal/client"
)

// The reads of this file need no claim. A standby's endpoint, `check` and `status` use them. Their results may be older than the
// active controller's.

const pathClusterID = "/cluster/id"

// ReadBrokers reads all registrations. It returns the unreadable ones separately.
func (s *Session) ReadBrokers(ctx context.Context) ([]cluster.Broker, []api.Bad, error) {
	b, _, err := s.unclaimed().readBrokers(ctx)
	return b.Brokers, b.Bad, err
}

// ReadTopics reads all topics and the states of their partitions.
func (s *Session) ReadTopics(ctx context.Context) ([]api.TopicRead, []api.StateRead, error) {
	names, err := s.children(ctx, pathTopics)
	if err != nil {
		return nil, nil, err
	}
	t, err := s.unclaimed().readTopics(ctx, names)
	return t.Topics, t.States, err
}

// ReadBatons reads the children of /baton/ids: all ids that Batons have ever had.
func (s *Session) ReadBatons(ctx context.Context) ([]int32, error) {
	names, err := s.children(ctx, pathBatonIDs)
	if err != nil {
		return nil, err
	}
	ids, _ := parseBatonIDs(names)
	return ids, nil
}

// ReadDeletions reads which topics are marked for deletion.
func (s *Session) ReadDeletions(ctx context.Context) ([]string, error) {
	return s.children(ctx, pathDeleteTopics)
}

// ReadClusterID returns the id in /cluster/id, empty if no broker has ever started.
func (s *Session) ReadClusterID(ctx context.Context) (string, error) {
	n, err := s.conn.Read(ctx, pathClusterID)
	if err != nil || !n.Exists {
		return "", err
	}
	return decodeClusterID(n.Data)
}

func decodeClusterID(data []byte) (string, error) {
	var v struct {
		ID string `json:"id"`
	}
	if err := json.Unmarshal(plaintext.Bytes(data), &v); err != nil || v.ID == "" {
		return "", fmt.Errorf("%s: expected JSON with a string \"id\", found %s", pathClusterID, excerpt(data))
	}
	return v.ID, nil
}

// ReadFeatures returns the version of /feature, and whether it exists and is enabled.
func (s *Session) ReadFeatures(ctx context.Context) (version int32, enabled bool, err error) {
	n, err := s.conn.Read(ctx, pathFeature)
	if err != nil || !n.Exists {
		return 0, false, err
	}
	if enabled, err = featuresCurrent(n.Data, 0); err != nil {
		return 0, false, fmt.Errorf("%s: %w", pathFeature, err)
	}
	return n.Stat.Version, enabled, nil
}

// HasRoot reports whether the chroot exists.
func (s *Session) HasRoot(ctx context.Context) (bool, error) {
	n, err := s.conn.Read(ctx, "/")
	return n.Exists, err
}

// maxChroots is how many children of the root FindChroots looks at.
const maxChroots = 100

// FindChroots returns the paths directly below the root that have a Kafka cluster, for an operator who has left out the chroot.
func (s *Session) FindChroots(ctx context.Context) (found []string) {
	names, _ := s.children(ctx, "/") // without them, the operator gets no suggestion
	slices.Sort(names)
	for _, name := range names[:min(len(names), maxChroots)] {
		if n, err := s.conn.Read(ctx, "/"+name+pathClusterID); err == nil && n.Exists {
			found = append(found, s.abs("/"+name))
		}
	}
	return found
}

// HasTopics is false only if the cluster is known to have no topic.
func (s *Session) HasTopics(ctx context.Context) bool {
	names, err := s.children(ctx, pathTopics)
	return err != nil || len(names) > 0
}

// NeedsLogin reports whether ZooKeeper has refused a read because the session has no login, or another one than the ACL names.
func NeedsLogin(err error) bool { return client.NeedsLogin(err) }

// HidesBrokerConfigs reports whether this session may not read the brokers' dynamic configurations.
func (s *Session) HidesBrokerConfigs(ctx context.Context) bool {
	_, err := s.children(ctx, pathBrokerConfigs)
	return NeedsLogin(err)
}
