package verdict

import (
	"fmt"
	"slices"
	"strings"

	"baton/cluster/published"
	"baton/internal/phrase"
)

// This file has the causes for clients that can use the brokers, but not the controller.

// LimitedListener is a listener of the brokers with clients that cannot reach the controller if it is a Baton.
type LimitedListener struct {
	Name    string `json:"name"`
	Clients string `json:"clients"` // which ones, such as "clients that log in with OAUTHBEARER"
	Reason  string `json:"reason"`
	// Ignored: the verdict does not warn, because an operator has accepted it, or because there may be no such client.
	Ignored bool `json:"ignored,omitempty"`
}

// String returns a sentence.
func (l LimitedListener) String() string {
	return fmt.Sprintf("On listener %s, %s cannot reach the controller: %s.", l.Name, l.Clients, l.Reason)
}

func (f *Facts) limitedListeners() []Cause {
	var names, details []string
	for _, l := range f.Listeners {
		if !l.Ignored {
			names, details = append(names, l.Name), append(details, l.String())
		}
	}
	if names = slices.Compact(names); len(names) == 0 {
		return nil
	}
	listeners := verb(len(names), "listener ", "listeners ") + strings.Join(names, ", ")
	return []Cause{{Kind: "listener", Impact: Limited, Title: "Clients of " + listeners + " cannot reach the controller",
		Details: append(some(details), published.WithoutController),
		Steps:   step("Correct what Baton lacks", "if these clients need no controller, set verdict.ignored.listeners", checkCommand)}}
}

// UnreachedBaton is an active Baton that the host of a command cannot reach at the address that the brokers give to clients.
type UnreachedBaton struct {
	ID           int32
	Address, Why string
}

// unreachedBaton is only a command's finding about its own host. No Baton learns of it, so it never moves the role.
func (f *Facts) unreachedBaton() []Cause {
	b := f.UnreachedBaton
	if b == nil {
		return nil
	}
	return []Cause{{Kind: "baton-port", Impact: NoNewConnections,
		Title: fmt.Sprintf("This host cannot reach the controller, Baton %d at %s", b.ID, phrase.Printable(b.Address)),
		Details: []string{sentence(shorten(phrase.Printable(b.Why), maxText)),
			"Clients ask any node of the metadata, so even producers and consumers on this host can wait for their time-outs."},
		Steps: step("Check that this Baton runs, and open its port to this host", "or "+published.Withdraw, "")}}
}
