package check

import (
	"fmt"

	"baton/internal/base/ordered"
)

// What an authorizer meant for Baton before it evaluated ACLs.
//
// Deprecated: use AuthorizerProblem.
const (
	AuthorizerText = "Baton does not evaluate the rules of this authorizer"
	AuthorizerFix  = "leave the role with the brokers, or set " + FallbackKey + "=super.users"
)

// Authorizers describes the authorizers of brokers, for example "AclAuthorizer on brokers 1, 2"; "" if there is none.
//
// Deprecated: use AuthorizerProblem for each class.
func Authorizers(brokers map[int32]Barriers) string {
	byClass := map[string][]string{}
	for _, id := range ordered.Keys(brokers) {
		if class := brokers[id].Authorizer; class != "" {
			byClass[class] = append(byClass[class], fmt.Sprint(id))
		}
	}
	var out []string
	for _, class := range ordered.Keys(byClass) {
		out = append(out, class+" on brokers "+joinFirst(byClass[class]))
	}
	return joinFirst(out)
}
