package kerberos

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"baton/testbed/kit/plaintexttest"
)

const (
	defaults = "[libdefaults]\n default_realm = EXAMPLE.TEST\n"
	realms   = "[realms]\n EXAMPLE.TEST = {\n  kdc = a\n }\n"
	usual    = "EXAMPLE.TEST [a:88] [18 17 20 19]"
	notJava8 = " (Java 8 ignores this line, later versions do not)"
)

// The results are those of Java 17, except where a name says that Baton reads more.
func TestConf(t *testing.T) {
	for name, c := range map[string]struct{ text, want string }{
		"plain":                            {defaults + realms, usual},
		"include":                          {"include /realms\n" + defaults, usual},
		"includedir, only some names":      {"includedir /conf.d/\n" + defaults, "EXAMPLE.TEST [b:88 c:88] [18 17 20 19]"},
		"include in a section, as Java 25": {defaults + "include /realms\n dns_lookup_kdc = false\n", usual},
		"a file twice, unlike Java":        {"include /realms\ninclude /realms\n" + defaults, "EXAMPLE.TEST [a:88 a:88] [18 17 20 19]"},
		"missing file":                     {"include /none\n", "/krb5.conf:1: open /none: file does not exist" + notJava8},
		"missing directory":                {"\nincludedir /none\n", "/krb5.conf:2: open /none: file does not exist" + notJava8},
		"includes itself":                  {"include /krb5.conf\n", "/krb5.conf:1: /krb5.conf includes itself"},
		"too many files":                   {strings.Repeat("include /realms\n", 300), "/krb5.conf:256: /realms: expected at most 256 included files with 4194304 bytes together"},
		"other directives":                 {"module a:b\nanything\n" + defaults + realms, usual},
		"realm in one line":                {defaults + "[realms]\nEXAMPLE.TEST = { kdc = a }\n", "EXAMPLE.TEST [] [18 17 20 19]"},
		"brace on the next line":           {defaults + "[realms]\nEXAMPLE.TEST =\n{\nkdc = a\n}\n", usual},
		"braces in a realm":                {defaults + "[realms]\nEXAMPLE.TEST = {\nv4_instance_convert = {\nkdc = x\n}\nkdc = a\n}\n", usual},
		"too many braces":                  {"[a]\n" + strings.Repeat("a = {\n", 20), "/krb5.conf:18: expected at most 16 nested braces"},
		"several KDCs, ports":              {defaults + "[realms]\nEXAMPLE.TEST = {\nkdc = b c:750\nkdc = [::1]\nkdc = \"[::1]:89\"\n}\n", "EXAMPLE.TEST [b:88 c:750 [::1]:88 [::1]:89] [18 17 20 19]"},
		"comments":                         {"# a\n; b\n[libdefaults]\ndefault_realm = X # text\n", "X # text [] [18 17 20 19]"},
		"other case":                       {"[LibDefaults]\ndefault_realm = X\n[libdefaults]\nDefault_Realm = Y\n", " [] [18 17 20 19]"},
		"a key twice":                      {defaults + "default_realm = X\n" + realms, usual},
		"types":                            {defaults + "default_tkt_enctypes = rc4-hmac aes128-cts,aes256-cts-hmac-sha384-192\n", "EXAMPLE.TEST [] [17 20]"},
		"permitted types are the default":  {defaults + "permitted_enctypes = aes256-cts\n", "EXAMPLE.TEST [] [18]"},
		"families of types": {defaults + "default_tkt_enctypes = aes DEFAULT -camellia\n",
			"/krb5.conf: default_tkt_enctypes = aes DEFAULT -camellia: expected a list with an AES type, such as aes256-cts-hmac-sha1-96"},
		"no value":    {defaults + "forwardable\n", `/krb5.conf:3: expected [section] or key = value, found "forwardable"`},
		"extra brace": {defaults + "}\n", `/krb5.conf:3: expected [section] or key = value, found "}"`},
		"as of a distribution": {"[logging]\n default = FILE:/var/log/krb5libs.log\n" + defaults + "\tkdc_timesync = 1\n\tdefault_ccache_name = KEYRING:persistent:%{uid}\n pkinit_anchors =\n" + realms +
			" OTHER.TEST = {\n\tkdc = x\n\tauth_to_local = RULE:[1:$1@$0](.*)s/@.*//\n }\n[domain_realm]\n\t.example.test = EXAMPLE.TEST\n", usual},
	} {
		for form, text := range plaintexttest.Variants(c.text) {
			conf, err := readConf("/krb5.conf", memory{"/krb5.conf": string(text), "/realms": realms, "/conf.d/b_1-x": strings.Replace(realms, "= a", "= b", 1),
				"/conf.d/c.1.conf": strings.Replace(realms, "= a", "= c", 1), "/conf.d/d.rpmsave": realms, "/conf.d/.e.conf": realms})
			got := fmt.Sprint(err)
			if err == nil {
				got = fmt.Sprint(conf.DefaultRealm, " ", conf.kdcs[realm], conf.loginTypes)
			}
			if got != c.want && (err == nil || string(text) == c.text) { // some forms have more lines
				t.Errorf("%s, %s: got %s, want %s", name, form, got, c.want)
			}
		}
	}
}

func TestConfThatDependsOnJava(t *testing.T) {
	const old, noDNS, weak = "[libdefaults]\ndefault_realm = OLD\n", "dns_lookup_kdc = false\n", "allow_weak_crypto = true\n"
	for name, c := range map[string]struct{ text, want, warning string }{
		"usual":                         {defaults + defaults + "forwardable = true\nforwardable = false\n" + realms, "EXAMPLE.TEST []", ""},
		"both values can work":          {old + defaults + realms, "OLD []", `default_realm is both "OLD" and "EXAMPLE.TEST"`},
		"only the first one can work":   {defaults + old + noDNS + realms, "EXAMPLE.TEST []", "Java 8 uses the last one"},
		"only the last one can work":    {old + defaults + noDNS + realms, "EXAMPLE.TEST []", `no KDC for the realm "OLD". Only Java 8`},
		"a missing directory":           {"includedir /none\n" + defaults + realms, "EXAMPLE.TEST []", "does not exist. Only Java 8"},
		"a domain twice":                {defaults + "[domain_realm]\n.a = A\n.a = B\n", "EXAMPLE.TEST []", `.a is both "A" and "B"`},
		"RC4 first, for old Javas only": {defaults + "default_tgs_enctypes = rc4-hmac aes256-cts\n", "EXAMPLE.TEST []", "before 8u351"},
		"RC4 last":                      {defaults + "default_tgs_enctypes = aes256-cts rc4-hmac\n", "EXAMPLE.TEST []", ""},
		"weak types for all Javas": {defaults + weak + "permitted_enctypes = camellia256-cts des3-cbc-sha1 aes256-cts rc4-hmac\n",
			"EXAMPLE.TEST [16 18 23]", ""},
	} {
		conf, err := readConf("/f", memory{"/f": c.text})
		must(t, err)
		got, warnings := fmt.Sprint(conf.DefaultRealm, " ", conf.brokerTypes), strings.Join(conf.Warnings, "\n")
		if got != c.want || !strings.Contains(warnings, c.warning) || (warnings == "") != (c.warning == "") {
			t.Errorf("%s: got %s and the warnings %q, want %s and %q", name, got, warnings, c.want, c.warning)
		}
	}
}

func TestCaseInKeytab(t *testing.T) {
	upper := serviceKey{name: ParseName("kafka/LOCALHOST", realm), version: 3}
	if keys := (keytab{upper, {name: alice}}).of(kafka); len(keys) != 1 || keys[0].version != 3 {
		t.Errorf("with another case only: %v", keys)
	}
	if keys := (keytab{upper, {name: kafka, version: 2}}).of(kafka); len(keys) != 1 || keys[0].version != 2 {
		t.Errorf("with the exact name, too: %v", keys)
	}
}

func TestTicketCacheInPrivateTmp(t *testing.T) {
	_, err := readTicketCache(Login{TicketCache: "/tmp/baton-no-such-directory/krb5cc_0"}, time.Now())
	wantError(t, err, "has its own /tmp", "ticketCache", "/run/baton")
}

func TestRealmOfHost(t *testing.T) {
	conf, err := readConf("/f", memory{"/f": defaults + "[domain_realm]\nhost.a.test = HOST\n.a.test = A\nb.test = B\n"})
	must(t, err)
	for host, want := range map[string]string{"host.a.test": "HOST", "x.y.a.test": "A", "a.test": realm, "b.test": "B", "x.b.test": "B", "localhost": realm} {
		if got := conf.realmOf(host); got != want {
			t.Errorf("%s: got %s, want %s", host, got, want)
		}
	}
}

func TestSettings(t *testing.T) {
	conf, noRealm := write(t, []byte(defaults)), write(t, []byte("[libdefaults]\ndefault_keytab_name = FILE:/default\n"))
	for _, c := range []struct{ options, conf, want string }{
		{"useKeyTab=TRUE keyTab=FILE:/k principal=kafka/h", conf, "{kafka/h@EXAMPLE.TEST /k }"},
		{"useKeyTab=true keyTab=file:///k principal=a@B useTicketCache=true", conf, "{a@B /k }"},
		{"useKeyTab=true principal=a", conf, "{a@EXAMPLE.TEST /home/baton/krb5.keytab }"},
		{"useKeyTab=true principal=a@B", noRealm, "{a@B /default }"},
		{"useTicketCache=true", conf, "{  /tickets}"},
		{"useTicketCache=true ticketCache=FILE:/own principal=a", conf, "{a@EXAMPLE.TEST  /own}"},
		{"useTicketCache=true ticketCache=KCM:", conf, "neither Java nor Baton can read KCM: caches"},
		{"useKeyTab=yes principal=a", conf, "the options useKeyTab=true"},
		{"useKeyTab=true principal=*", conf, "the option principal with a name"},
		{"useKeyTab=true principal=a", noRealm, "has no default_realm"},
		{"useKeytab=file:///k principal=a", conf, "an option of IBM's Java"},
		{"useKeyTab=true principal=a", t.TempDir(), "expected a file"},
		{"useKeyTab=true principal=a", write(t, make([]byte, maxFile+1)), "expected at most 4194304 bytes"},
	} {
		s, err := ReadSettings(func(name string) string { return variable(strings.Fields(c.options), name) }, c.conf, []string{"HOME=/home/baton", "KRB5CCNAME=FILE:/tickets", "KRB5_CONFIG=" + os.DevNull})
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(s.Login)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.options, got, c.want)
		}
	}
}
