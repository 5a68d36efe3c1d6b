package config

// This file keeps controller.principal.map from giving every client the rights of the brokers.

import (
	"fmt"
	"slices"
)

// ruleExample names one login, because operators paste examples.
const ruleExample = "CLIENT/User:ALICE@corp=User:alice"

// PrincipalMapAdvice says how to tell Baton the results of a principal builder on a listener.
func PrincipalMapAdvice(listener string) string {
	return "set controller.principal.map to the principals that this class returns, with one rule for each login or certificate, " +
		"for example " + listener + "/User:kafka=User:kafka"
}

// WideRuleAdvice is the remedy for WideRules.
const WideRuleAdvice = "in controller.principal.map, replace * by the principal of the brokers' login or certificate"

// WideRules describes the rules of controller.principal.map that make every client of a listener a broker or a super user. own is Baton's
// principal.
func (c *Config) WideRules(own string) (out []string) {
	if c.AuthorizerKind() == NoAuthorizer {
		return nil
	}
	for _, l := range c.Servable() {
		r, ok := c.principalRule(l.Name, "*")
		if !ok {
			continue
		}
		const text = "the rule %s gives every client of listener %s without an earlier rule the rights of %s"
		if r.Result == own || slices.Contains(c.BrokerPrincipals, r.Result) {
			out = append(out, fmt.Sprintf(text, r, l.Name, "the brokers"))
		} else if slices.Contains(c.SuperUsers, r.Result) {
			out = append(out, fmt.Sprintf(text, r, l.Name, "a super user"))
		}
	}
	return out
}
