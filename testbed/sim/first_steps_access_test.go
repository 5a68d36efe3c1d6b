package sim

import "baton/testbed/simbroker"

const aclAuthorizer = "kafka.security.authorizer.AclAuthorizer"

var accessSteps = []firstStep{
	{kind: "access", run: func(c advised) {
		for id := range c.brokers {
			c.rebuild(id, func(o *simbroker.Options) { o.Configs = map[string]string{"authorizer.class.name": aclAuthorizer} })
		}
		const settings = "authorizer.class.name=" + aclAuthorizer + "\nsuper.users=User:kafka\ncontroller.principal.map=PLAINTEXT/"
		c.file = settings + "*=User:kafka\n"
		p, _ := c.startWithStandby()
		c.says(p, "replace * by the principal")
		c.file = settings + "User:ANONYMOUS=User:kafka\n"
		_, _, err := p.Reload(c.t.Context(), operator)
		c.must(err)
		c.ends(p)
	}},
}
