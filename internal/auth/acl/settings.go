package acl

import (
	"fmt"
	"strings"
)

// Settings are the broker settings that AclAuthorizer reads.
type Settings struct {
	SuperUsers []string // super.users, as ParseSuperUsers returns them
	// AllowEveryoneIfNoACLFound is allow.everyone.if.no.acl.found.
	AllowEveryoneIfNoACLFound bool
	// Brokers are principals that need no ACL for ClusterAction. An entry for them would take the cluster from everyone else if it has no
	// ACLs and everyone may use it.
	Brokers []string
}

// ParseSuperUsers reads super.users: principals of the form Type:name, with semicolons between them. Like Kafka, it accepts
// semicolons at the end, but no empty principal before another one.
func ParseSuperUsers(text string) ([]string, error) {
	text = strings.TrimRight(text, ";")
	if text == "" {
		return nil, nil
	}
	var users []string
	for _, part := range strings.Split(text, ";") {
		user := strings.TrimFunc(part, func(r rune) bool { return r <= ' ' })
		if !isPrincipal(user) {
			return nil, fmt.Errorf("super.users: invalid principal %q, want Type:name, such as User:admin, with semicolons between principals", user)
		}
		users = append(users, user)
	}
	return users, nil
}

func isPrincipal(s string) bool { return strings.IndexByte(s, ':') >= 0 }
