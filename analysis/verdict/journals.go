package verdict

func (c *Control) failingJournals() (out []Cause) {
	for _, b := range c.Batons {
		if b.JournalFails.IsZero() || !b.Offline.IsZero() {
			continue
		}
		cause := Cause{Kind: "journal-fails", Impact: Unnoticed, Title: b.label() + " cannot write its journal", Since: b.JournalFails,
			Details: []string{"Elections go on, but `baton history` and `baton why` lack what this Baton does."},
			Steps:   step("Check the space and the permissions of journal.dir on "+b.Host, "Baton tries again every few seconds", "")}
		if b.JournalError != "" {
			cause.Details = append(cause.Details, sentence(shorten(b.JournalError, maxText)))
		}
		out = append(out, cause)
	}
	return out
}
