package access

import (
	"baton/config"
	"baton/explain/problems"
)

const reloadCommand = "controller config reload"

// Risks returns why this Baton may give clients other rights than the brokers do.
func (a *Access) Risks() (out []problems.AccessRisk) {
	c := a.Env.Config()
	for _, rule := range c.WideRules(a.OwnPrincipal()) {
		out = append(out, problems.AccessRisk{Why: rule, Fix: config.WideRuleAdvice, Command: reloadCommand})
	}
	return out
}
