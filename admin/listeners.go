package admin

import "fmt"

// ListenerAccess says what the clients of a listener that have certain logins may do through a Baton.
type ListenerAccess struct {
	Name string `json:"name"`
	// Logins are SASL mechanisms, "certificate" or "no login".
	Logins []string `json:"logins"`
	// Relayed: a broker verifies these logins.
	Relayed bool `json:"relayed"`
	// Permissions is who decides: "all" without an authorizer, "acls", "asked" for a broker's authorizer, or "super users".
	Permissions string `json:"permissions"`
	// Text says the same as a clause, such as "clients that log in with PLAIN may do what the ACLs allow".
	Text string `json:"text"`
}

// String returns a sentence.
func (l ListenerAccess) String() string { return fmt.Sprintf("On listener %s, %s.", l.Name, l.Text) }
