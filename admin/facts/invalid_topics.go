package facts

import (
	"context"
	"strings"

	"baton/admin"
	"baton/analysis/verdict"
	"baton/controller/api"
)

// readInvalidTopics looks at the first topics whose znodes are invalid. The verdict also has a step without that.
func (s *Source) readInvalidTopics(ctx context.Context, bad []api.Bad) map[string]verdict.InvalidTopic {
	if s.ZooKeeper == nil || len(bad) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()
	out := map[string]verdict.InvalidTopic{}
	for _, b := range bad {
		name, is := strings.CutPrefix(b.Path, "/brokers/topics/")
		if !is || strings.Contains(name, "/") {
			continue
		}
		t, err := s.ZooKeeper.ReadInvalidTopic(ctx, name)
		if out[name] = verdict.InvalidTopic(t); err != nil || len(out) == admin.MaxNamed {
			break
		}
	}
	return out
}
