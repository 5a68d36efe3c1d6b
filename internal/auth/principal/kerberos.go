package principal

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"baton/internal/javastring"
)

// KerberosRules are the rules of sasl.kerberos.principal.to.local.rules.
type KerberosRules struct {
	realm string // for the rule DEFAULT
	rules []kerberosRule
}

// kerberosRule is DEFAULT, or RULE:[parts:format](match)s/from/to/g/L.
type kerberosRule struct {
	isDefault  bool
	parts      int
	format     string
	match      *pattern // nil: every name
	from       *pattern // nil: nothing is replaced
	to         string
	all        bool   // g: not only the first match is replaced
	letterCase string // L, U or empty
}

// Kafka's KerberosShortNamer, KerberosName and KerberosRule have the same expressions.
var (
	kerberosRuleParser = regexp.MustCompile(`\A(?:(DEFAULT)|RULE:\[(\d*):([^\]]*)](\(([^)]*)\))?(s/([^/]*)/([^/]*)/(g)?)?/?([LU])?)`)
	kerberosName       = regexp.MustCompile(`\A([^/@]*)(/([^/@]*))?@([^/@]*)\z`)
	kerberosParameter  = regexp.MustCompile(`\$\d*`)
)

// ParseKerberosRules reads a comma-separated list of rules. realm is default_realm of krb5.conf.
func ParseKerberosRules(text, realm string) (*KerberosRules, error) {
	r, patterns := &KerberosRules{realm: realm}, &budget{}
	for one := range strings.SplitSeq(text, ",") {
		if one = javastring.Trim(one); one == "" {
			continue
		}
		rule, err := parseKerberosRule(one, patterns)
		if err != nil {
			return nil, err
		}
		r.rules = append(r.rules, rule)
	}
	return r, nil
}

func parseKerberosRule(text string, patterns *budget) (k kerberosRule, err error) {
	m := kerberosRuleParser.FindStringSubmatch(text)
	if m != nil && m[1] == "" {
		k.parts, err = strconv.Atoi(m[2])
	}
	if m == nil || m[0] != text || err != nil {
		return k, fmt.Errorf("invalid rule %q: expected DEFAULT or RULE:[n:format](match)s/from/to/g/L, without a comma", text)
	}
	k.isDefault, k.format, k.to, k.all, k.letterCase = m[1] != "", m[3], m[8], m[9] != "", m[10]
	if m[4] != "" {
		k.match, err = patterns.compile(m[5])
	}
	if m[6] != "" && err == nil {
		k.from, err = patterns.compile(m[7])
	}
	if err != nil {
		return k, fmt.Errorf("rule %q: %w", text, err)
	}
	return k, nil
}

// Apply returns the user name that the first matching rule gives to a principal. ok is false if the authentication has to fail: no rule matches, or the one that
// does has an invalid result.
func (r *KerberosRules) Apply(name string) (user string, ok bool) {
	m := kerberosName.FindStringSubmatch(name)
	if m == nil {
		return name, !strings.Contains(name, "@")
	}
	parameters := []string{m[4], m[1]} // $0 is the realm
	if m[2] != "" {
		parameters = append(parameters, m[3])
	}
	for _, k := range r.rules {
		if k.isDefault && parameters[0] == r.realm {
			return parameters[1], true
		}
		if k.isDefault || k.parts != len(parameters)-1 {
			continue
		}
		text, ok := k.expand(parameters)
		matches := true
		if ok && k.match != nil {
			matches, ok = k.match.matches(text)
		}
		if !ok {
			return "", false
		}
		if matches {
			return k.rewrite(text)
		}
	}
	return "", false
}

// expand puts the parts of a name into the format. ok is false if it refers to one that the name does not have.
func (k *kerberosRule) expand(parameters []string) (_ string, ok bool) {
	ok = true
	text := kerberosParameter.ReplaceAllStringFunc(k.format, func(reference string) string {
		n, err := strconv.Atoi(reference[1:])
		if err != nil || n >= len(parameters) {
			ok = false
			return ""
		}
		return parameters[n]
	})
	return text, ok
}

func (k *kerberosRule) rewrite(text string) (_ string, ok bool) {
	if k.from != nil {
		if _, known := k.from.matches(text); !known {
			return "", false
		}
		if k.from.findFrom(text, 0) != nil { // Java reads the replacement only after a match
			if text, ok = k.from.replace(text, k.to, k.all); !ok {
				return "", false
			}
		}
	}
	if strings.ContainsAny(text, "/@") {
		return "", false
	}
	return inCase(text, k.letterCase)
}
