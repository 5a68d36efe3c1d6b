package access

import (
	"context"
	"strings"
	"time"

	"baton/analysis/verdict"
	"baton/config"
	"baton/internal/phrase"
)

var reloadCommand = phrase.Command("config reload")

// filesWait is how long the verdict waits for a file system.
const filesWait = time.Second

// Risks returns why this Baton may give clients other rights than the brokers do.
func (a *Access) Risks(ctx context.Context) (out []verdict.AccessRisk) {
	c := a.Env.Config()
	for _, rule := range c.WideRules(a.OwnPrincipal()) {
		out = append(out, verdict.AccessRisk{Why: rule, Fix: config.WideRuleAdvice, Command: reloadCommand})
	}
	logins := a.Brokers.Logins()
	for _, l := range c.Servable() {
		if why := logins.OtherUsers[l.Name]; why != "" {
			out = append(out, verdict.AccessRisk{Why: "on listener " + l.Name + ", " + why,
				Fix:     "this command shows the brokers' value; put it into Baton's files and reload them, or restart Baton for Kerberos",
				Command: phrase.Command("check")})
		}
	}
	if !c.HasUsers() {
		return out
	}
	ctx, cancel := context.WithTimeout(ctx, filesWait)
	defer cancel()
	switch files, err := a.Security.Files(ctx); {
	case ctx.Err() != nil:
	case err != nil: // its text can quote the files, which not every reader of the verdict may see
		out = append(out, verdict.AccessRisk{Why: "Baton's files are unreadable or invalid, so it cannot follow passwords and super users",
			Fix: "correct what this command reports", Command: phrase.Command("config check")})
	default:
		if _, changed := c.WithUsers(files); len(changed) > 0 {
			out = append(out, verdict.AccessRisk{Why: "Baton's files have changes that it has not applied: " + strings.Join(changed, ", "),
				Fix: "the next restart of a broker applies them; reload if the brokers have them already", Command: reloadCommand})
		}
	}
	return out
}
