package record

import (
	"fmt"
	"time"

	"baton/admin"
	"baton/cluster/news"
	"baton/controller/journal"
	"baton/controller/journal/entry"
)

// Journal adds entries that do not come from the planner. Without a journal, it drops them.
type Journal struct{ *journal.Journal }

// RoleChange adds a change of the active controller to the journal, if this Baton was involved.
func (j Journal) RoleChange(epoch int32, format string, args ...any) {
	j.Add(epoch, entry.Entry{Kind: entry.Role, Text: fmt.Sprintf(format, args...), About: &news.About{}})
}

// Claim is RoleChange for a claim of this Baton. failed is the Baton that has left the role without a handover, or 0.
func (j Journal) Claim(epoch, failed int32, format string, args ...any) {
	j.Add(epoch, entry.Entry{Kind: entry.Role, Text: fmt.Sprintf(format, args...), About: &news.About{What: news.Claim, Baton: failed}})
}

// Remark adds a note that belongs to no term, and whose text `history` only shows.
func (j Journal) Remark(kind, text string) { j.Tell(kind, text, news.About{}) }

// Tell is Remark with the meaning of the text.
func (j Journal) Tell(kind, text string, about news.About) {
	j.Add(0, entry.Entry{Kind: entry.Noted, Notes: []entry.Note{{Kind: kind, Text: text, About: &about}}})
}

// Command adds an operator's command and its result to the journal, unless it is going to be passed on or tried again.
func (j Journal) Command(what string, req admin.Request, begun time.Time, err error) {
	j.CommandAbout(what, news.About{}, req, begun, err)
}

// CommandAbout is Command for one whose work goes on, or that a Kafka client has sent.
func (j Journal) CommandAbout(what string, about news.About, req admin.Request, begun time.Time, err error) {
	if !admin.IsNotBegun(err) {
		j.addCommand(what, about, req, begun, err)
	}
}

// LastAttempt adds an operator's command to the journal, whatever its result is.
func (j Journal) LastAttempt(what string, req admin.Request, begun time.Time, err error) {
	j.addCommand(what, news.About{}, req, begun, err)
}

func (j Journal) addCommand(what string, about news.About, req admin.Request, begun time.Time, err error) {
	e := entry.Entry{Kind: entry.Command, Text: what, About: &about, Who: req.Who, Why: req.Why, MS: time.Since(begun).Milliseconds()}
	if err != nil {
		e.Error = err.Error()
	}
	j.Add(0, e)
}
