package zkstore

import (
	"context"
	"time"

	"baton/zkstore/internal/client"
)

// InvalidTopic is what ZooKeeper shows of a topic whose znode cannot be used.
type InvalidTopic struct {
	Since     time.Time // when the znode was last written; zero: unknown
	NoStates  bool      // it has no children
	Forbidden bool      // its ACL forbids reading it
}

// ReadInvalidTopic reads that for one topic.
func (s *Session) ReadInvalidTopic(ctx context.Context, name string) (InvalidTopic, error) {
	n, err := client.OrRefused(s.conn.Read(ctx, topicPath(name)))
	if err != nil || n.Refused != nil || !n.Exists {
		return InvalidTopic{Forbidden: n.Refused != nil}, err
	}
	return InvalidTopic{Since: time.UnixMilli(n.Stat.Mtime).UTC(), NoStates: n.Stat.NumChildren == 0}, nil
}
