package principal

import (
	"strings"
	"testing"
)

func TestRulesHaveALimitedSize(t *testing.T) {
	if _, err := ParseRules(strings.Repeat(`RULE:^CN=([a-z0-9.-]{1,64}),OU=(.*?),O=Example$/$1/L,`, 500)); err != nil {
		t.Errorf("many usual rules: %v", err)
	}
	_, many := ParseRules(strings.Repeat("RULE:a{999}/x/,", 1000))
	_, one := ParseRules("RULE:(" + strings.Repeat("a{999}", 1000) + ")*/x/")
	_, kerberos := ParseKerberosRules(strings.Repeat("RULE:[1:$1](a{999})s/a/b/,", 1000), "EXAMPLE")
	for _, err := range []error{many, one, kerberos} {
		if err == nil || !strings.Contains(err.Error(), "at most 200000 characters") {
			t.Errorf("%.200v", err)
		}
	}
}
