package config

import (
	"strings"
	"testing"
)

func TestWideRules(t *testing.T) {
	for rules, want := range map[string]string{
		"INTERNAL/*=User:server":             "the brokers",
		"APPS/User:a=*;APPS/*=User:kafka":    "the brokers",
		"WEB/*=User:second":                  "the brokers",
		"OPEN/*=User:root":                   "a super user",
		"INTERNAL/User:kafka=User:root":      "",
		"APPS/*=*;APPS/*=User:root":          "",
		"APPS/*=User:guest;NONE/*=User:root": "",
	} {
		c := mustParse(t, secured+withACLs+"super.users=User:root\ncontroller.broker.principals=User:second\ncontroller.principal.map="+rules)
		if _, got, _ := strings.Cut(strings.Join(c.WideRules(c.OwnPrincipal()), "; "), "the rights of "); got != want {
			t.Errorf("%s gives the rights of %q, want %q", rules, got, want)
		}
	}
}

func TestExampleMapsOnlyTheBrokersLogin(t *testing.T) {
	const text = secured + withACLs + "principal.builder.class=org.example.B\n"
	_, _, err := Parse(strings.NewReader(text), "f", nil)
	if err == nil {
		t.Fatal("Baton starts without the results of the principal builder")
	}
	_, example, _ := strings.Cut(err.Error(), "for example ")
	c := mustParse(t, text+"controller.principal.map="+strings.TrimRight(strings.Fields(example)[0], ",;"))
	if guest := c.MapPrincipal("INTERNAL", "User:guest"); c.OwnPrincipal() != "User:kafka" || guest == c.OwnPrincipal() {
		t.Errorf("with %s, Baton is %s and a guest is %s", example, c.OwnPrincipal(), guest)
	}
}
