package verdict

import (
	"fmt"
	"slices"

	"baton/analysis/explain"
	"baton/internal/phrase"
)

// Tools that copy a ZooKeeper tree make its ephemeral znodes persistent. Such a znode never expires, and cannot be created again.

const copiedByTool = "A tool that copies ZooKeeper leaves such znodes."

func (f *Facts) lacksSession(id int32) bool { return slices.Contains(f.PersistentBrokers, id) }

// registrations names the znodes that no session holds. The operator has to delete all, so the list is not shortened like one of examples.
func (f *Facts) registrations() string {
	const most = 50
	paths := phrase.Each(f.PersistentBrokers, func(id int32) string { return fmt.Sprint("/brokers/ids/", id) })
	return phrase.Some(paths, most, len(paths))
}

func (f *Facts) deleteRegistrations(then string) []explain.Action {
	return step("Delete "+f.registrations()+" with zookeeper-shell", then, "")
}

// persistentRole deletes the registrations first, because a controller would elect their brokers.
func (f *Facts) persistentRole() Cause {
	c := Cause{Kind: "no-controller", Impact: NoRepair, Title: "There is no active controller", blocks: true,
		Details: []string{"/controller belongs to no session, so it never expires. No leader can be elected while it exists. " + copiedByTool},
		Steps:   step("Delete /controller with zookeeper-shell", "then another controller takes the role", "")}
	if len(f.PersistentBrokers) > 0 {
		c.Steps[0].Do = "Delete " + f.registrations() + ", and then /controller, with zookeeper-shell"
	}
	return c
}

// persistentBrokers describes the offline brokers while some of them cannot register.
func (s *scan) persistentBrokers(c *Cause) {
	ids := s.f.PersistentBrokers
	c.Title, c.blocks = "No session holds the registration of "+someBrokers(ids), true
	if len(ids) > maxNames {
		c.Title = "No session holds the registrations of " + phrase.Many(len(ids), "broker")
	}
	c.Details = append(c.Details, "A persistent znode in /brokers/ids never expires. Its broker cannot register, and the controller takes "+
		"it for online, so it keeps its leaders and stays in the ISRs. "+copiedByTool)
	c.Steps = s.f.deleteRegistrations("then start or restart " + someBrokers(ids))
	if slices.ContainsFunc(ids, s.writesAwait) {
		c.Impact = ClientErrors
	}
	c.summary = c.Title + "."
}
