package verdict

import (
	"slices"
	"strings"

	"baton/internal/phrase"
)

const invalidZnodes = "invalid-znodes"

// BadZnode is a znode whose content is invalid.
type BadZnode struct{ Path, Reason string }

func (z BadZnode) isOfJob() bool {
	return z.Path == "/baton/job" || strings.HasPrefix(z.Path, "/baton/jobs/")
}

func (z BadZnode) isRegistration() bool { return strings.HasPrefix(z.Path, "/brokers/ids/") }

// invalid describes some of the invalid znodes, each once. Several reads can find the same one.
func (f *Facts) invalid(selected func(BadZnode) bool) (out []string) {
	for _, z := range f.BadZnodes {
		if selected(z) {
			out = append(out, z.Path+": "+z.Reason)
		}
	}
	for _, text := range f.Invalid {
		if path, reason, _ := strings.Cut(text, ": "); selected(BadZnode{path, reason}) {
			out = append(out, text)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// isIrreplaceable reports whether the deletion of a znode would lose what no process writes again, such as an ISR or a retention.
func (z BadZnode) isIrreplaceable() bool {
	return slices.ContainsFunc([]string{"/brokers/topics/", "/config/topics/", "/config/brokers/", "/config/users/", "/config/clients/",
		"/cluster/", "/controller_epoch", "/latest_producer_id_block"}, func(prefix string) bool { return strings.HasPrefix(z.Path, prefix) })
}

// otherInvalidZnodes returns the cause for those that belong neither to the job nor to a topic itself.
func (f *Facts) otherInvalidZnodes() []Cause {
	other := func(z BadZnode) bool { return !z.isOfJob() && !z.isTopic() }
	invalid := f.invalid(other)
	n := len(invalid)
	if n == 0 {
		return nil
	}
	do := "Correct or delete "
	if len(f.invalid(func(z BadZnode) bool { return other(z) && z.isIrreplaceable() })) > 0 {
		do = "Correct "
	}
	return []Cause{{Kind: invalidZnodes, Impact: Unnoticed, Title: phrase.Many(n, "znode") + verb(n, " is", " are") + " invalid",
		Details: some(invalid),
		Steps:   step(do+verb(n, "it", "them")+" with zookeeper-shell", "Baton does not change what it cannot read", "")}}
}
