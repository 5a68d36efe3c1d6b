package kernel

import (
	"cmp"
	"fmt"

	"baton/cluster/news"
	"baton/controller/api"
	"baton/partition"
)

// NoteBroker reports what has happened to a broker, and adds it to the trigger of this step's decisions.
func (ctx *Context) NoteBroker(id int32, text string) { ctx.NoteNews(id, "", text) }

// NoteNews reports what has happened to a broker with a kind that the journal's readers know, and adds it to the trigger of this step.
func (ctx *Context) NoteNews(id int32, what news.Kind, text string) {
	text = fmt.Sprintf("broker %d %s", id, text)
	ctx.DecisionRecord.AddDetail(id, what, text)
	ctx.Note(api.Note{Kind: api.NoteBroker, Broker: id, Text: text, About: &news.About{What: what}})
}

// TopicNote returns a note about a whole topic.
func TopicNote(topic, format string, args ...any) api.Note {
	return api.Note{Kind: api.NoteTopic, Broker: -1, Partition: partition.ID{Topic: topic, Number: -1}, Text: fmt.Sprintf(format, args...)}
}

// Note adds a note to the plan. One with a text gets an About that names its broker, by which the journal groups events. A note about no
// broker has to have the broker -1, because 0 is a valid id.
func (ctx *Context) Note(n api.Note) {
	if n.Text != "" {
		n.About = cmp.Or(n.About, &news.About{})
		if n.Broker >= 0 {
			n.About.Brokers = []int32{n.Broker}
		}
	}
	ctx.Plan.Notes = append(ctx.Plan.Notes, n)
}

// NoteBadZnode reports a znode that cannot be used.
func (ctx *Context) NoteBadZnode(path, reason string) {
	ctx.Note(api.Note{Kind: api.NoteBad, Text: path + ": " + reason, Broker: -1})
}
