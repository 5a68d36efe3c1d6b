package main

import (
	"context"
	"fmt"
	"io"

	"baton/analysis/snapshot"
	"baton/analysis/usage"
	"baton/internal/ordered"
	"baton/internal/units"
)

// topicsOutput is the list of topics, and the one whose whole name was given.
type topicsOutput struct {
	usage.TopicList
	Topic *usage.TopicView `json:"topic,omitempty"`
}

// viewTopic returns nil unless a search is the name of a topic. Only a snapshot of named topics has their settings.
func (g *inspectCommands) viewTopic(ctx context.Context, d *snapshot.Document, isLive bool, q usage.TopicQuery) *usage.TopicView {
	t := d.Topic(q.Search)
	if t == nil {
		return nil
	}
	v := usage.ViewTopic(d, t, 0, q.Limit)
	if isLive {
		if one, err := g.reader.takeSnapshot(ctx, t.Name); err != nil {
			g.term.warning("cannot read the topic's settings: ", err.Error())
		} else if t = one.Topic(t.Name); t != nil {
			v.Settings = t.Settings
		}
	}
	return v
}

func topicViewTable(w io.Writer, v *usage.TopicView) {
	switch name := printable(v.Topic.Name); {
	case v.Settings == nil:
		_, _ = fmt.Fprintf(w, "\nThe settings of %s are unknown.\n", name)
	case len(v.Settings) == 0:
		_, _ = fmt.Fprintf(w, "\nTopic %s has no settings of its own.\n", name)
	default:
		_, _ = fmt.Fprintf(w, "\nSettings of %s:\n", name)
		for _, key := range ordered.Keys(v.Settings) {
			_, _ = fmt.Fprintf(w, "  %s\n", printable(key+"="+v.Settings[key]))
		}
	}
	nextTable(w, func(line func(...any)) {
		line("PARTITION", "LEADER", "REPLICAS", "ISR", "SIZE", "STATE")
		for _, p := range v.Partitions {
			size := "?"
			if p.Bytes != snapshot.UnknownSize {
				size = units.Size(p.Bytes)
			}
			line(p.Number, leader(p.Leader), commaSeparated(p.Replicas), commaSeparated(p.ISR), size, p.State)
		}
	})
	andMore(w, v.Topic.Partitions-len(v.Partitions), "use --limit 0 to show all")
}
