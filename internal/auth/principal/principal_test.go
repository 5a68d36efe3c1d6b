package principal

import (
	"crypto/x509/pkix"
	"encoding/asn1"
	"strings"
	"testing"
)

func TestDistinguishedName(t *testing.T) {
	name := func(rdns ...pkix.RelativeDistinguishedNameSET) []byte {
		der, err := asn1.Marshal(pkix.RDNSequence(rdns))
		if err != nil {
			t.Fatal(err)
		}
		return der
	}
	attribute := func(value any, oid ...int) pkix.AttributeTypeAndValue {
		return pkix.AttributeTypeAndValue{Type: oid, Value: value}
	}
	for want, der := range map[string][]byte{
		`CN=\ \#a\=b,2.5.4.5=#13023737,DC=example,O=Acme\, Inc.,C=DE`: name(
			pkix.RelativeDistinguishedNameSET{attribute("DE", 2, 5, 4, 6)},
			pkix.RelativeDistinguishedNameSET{attribute("Acme, Inc.", 2, 5, 4, 10)},
			pkix.RelativeDistinguishedNameSET{attribute("example", 0, 9, 2342, 19200300, 100, 1, 25)},
			pkix.RelativeDistinguishedNameSET{attribute("77", 2, 5, 4, 5)},
			pkix.RelativeDistinguishedNameSET{attribute(" #a=b", 2, 5, 4, 3)}),
		`ST=b+L=a\ `: name(pkix.RelativeDistinguishedNameSET{attribute("b", 2, 5, 4, 8), attribute("a ", 2, 5, 4, 7)}),
		`CN=#0c`:     nil,
		"":           name(),
	} {
		got, err := DistinguishedName(der)
		if der == nil {
			if err == nil {
				t.Errorf("an empty subject is %q", got)
			}
			continue
		}
		if err != nil || got != want {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	}
}

func TestRules(t *testing.T) {
	const dn = "CN=Duke,OU=ServiceUsers,O=Org,C=US"
	for _, tt := range []struct{ rules, name, want string }{
		{"", dn, dn},
		{"DEFAULT", dn, dn},
		{"RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/", dn, "Duke"},
		{"RULE:^CN=(.*?),OU=ServiceUsers.*$/$1@$2/L , DEFAULT", dn, "duke@$2"},
		{"RULE:^cn=(.*?),ou=(.*?),.*$/$1/,RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/U,DEFAULT", dn, "DUKE"},
		{`RULE:CN=(a\/b)/$1\/c/`, "CN=a/b", "a/b/c"},
		{"RULE:(?i)cn=(k.*)/$1/", "CN=\u212a", ""}, // a letter that Go compares with k
		{"RULE:CN=.*/x/", "CN=a", "x"},
		{"RULE:.*/x/", "CN=a", "xx"}, // the second match is empty
		{"RULE:CN=a/$1/,DEFAULT", "CN=a", ""},
		{"RULE:CN=a/$1/,DEFAULT", "CN=b", "CN=b"},
		{"RULE:CN=b/$1/", "CN=a", ""},
		{"RULE:CN=(.*)$/$1/,DEFAULT", "CN=a\n", ""},
		{"RULE:CN=(.+)/$1/U", "CN=Groß", "GROSS"},
		{"RULE:CN=(.+)/$1/L", "CN=ΣΑΣ", "σας"},
		{"RULE:CN=(.+)/$1/L", "CN=ΑΣ.Α", ""}, // depends on where Java sees the end of a word
	} {
		r, err := ParseRules(tt.rules)
		if err != nil {
			t.Errorf("%s: %v", tt.rules, err)
			continue
		}
		if got, ok := r.Apply(tt.name); got != tt.want || ok != (tt.want != "") {
			t.Errorf("%s: %q is %q, %v, want %q", tt.rules, tt.name, got, ok, tt.want)
		}
	}
}

func TestRulesThatAreRejected(t *testing.T) {
	for rules, want := range map[string]string{
		"default":                 `expected DEFAULT or RULE:pattern/replacement/`,
		"DEFAULT,RULE:CN=a/b":     `invalid rule "RULE:CN=a/b"`,
		"RULE:a/b/X":              `invalid rule "RULE:a/b/X"`,
		"RULE:(?!CN=a).*/b/":      `rule "RULE:(?!CN=a).*/b/": Baton does not support look-around`,
		`RULE:CN=(.),O=\1/b/`:     "back-references",
		"RULE:CN=([^,]*+).*/$1/":  "leave out the second +",
		"RULE:CN=[a-z&&[^b]]/b/":  "list the characters",
		"RULE:CN=(a/b/":           "a ( without a )",
		"RULE:CN=a)/b/":           "a ) without a (",
		"RULE:*/b/":               "nothing to repeat",
		`RULE:\p{Alpha}/b/`:       "[A-Za-z]",
		"RULE:(?x)a/b/":           "only the flags",
		"RULE:(a|b*)+.*/$1/":      "a group that can be empty",
		strings.Repeat("(", 9999): "invalid rule",
	} {
		if _, err := ParseRules(rules); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.50s: %v, want %q", rules, err, want)
		}
	}
}

// Package javacheck compares many more cases with Kafka's classes.
func TestKerberosRules(t *testing.T) {
	for _, c := range []struct{ rules, name, want string }{
		{"DEFAULT", "kafka/h@EXAMPLE.TEST", "kafka"},
		{"DEFAULT", "alice@OTHER.TEST", "fails"},
		{"DEFAULT", "a/b/c@EXAMPLE.TEST", "fails"},
		{"", "alice@EXAMPLE.TEST", "fails"},
		{"RULE:[1:$1@$0](.*@OTHER.TEST)s/@.*///L, DEFAULT", "Alice@OTHER.TEST", "alice"},
		{"RULE:[2:$1]s/.*/x/", "kafka/h@A", "x"},
		{"RULE:[2:$1]s/.*/x/g", "kafka/h@A", "xx"},
		{"RULE:[1:$1@$0]", "alice@A", "fails"},
	} {
		rules, err := ParseKerberosRules(c.rules, "EXAMPLE.TEST")
		if err != nil {
			t.Fatal(err)
		}
		got, ok := rules.Apply(c.name)
		if !ok {
			got = "fails"
		}
		if got != c.want {
			t.Errorf("%s, %s: got %s, want %s", c.rules, c.name, got, c.want)
		}
	}
}
