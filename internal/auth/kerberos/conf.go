package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
)

// Conf has those settings of krb5.conf that Java uses, too. It does not change after it was read.
type Conf struct {
	Path         string
	DefaultRealm string
	// Warnings say where the brokers may understand the file differently, depending on their Java.
	Warnings []string

	kdcs         map[string][]string // host:port by realm, in the order of the file
	domains      map[string]string   // realms by host or domain, in lower case
	loginTypes   []int32             // encryption types for logins, in order of preference; only AES, at least one
	serviceTypes []int32             // the same for the session keys of services
	brokerTypes  []int32             // the same as brokers ask for them; nil unless they ask for other types than AES, too
	permitted    []int32             // for the tickets of clients; nil: all
	skew         time.Duration       // by which clocks may differ
	keyTab       string
	canonicalize bool // dns_canonicalize_hostname
	lookupKDC    bool // DNS has the KDCs of realms that have none in the file
	udp          bool
}

// aesTypes are Java's default, and the only types for Baton's own keys and for session keys: the others have other GSSAPI tokens.
var aesTypes = []int32{etypeID.AES256_CTS_HMAC_SHA1_96, etypeID.AES128_CTS_HMAC_SHA1_96, etypeID.AES256_CTS_HMAC_SHA384_192, etypeID.AES128_CTS_HMAC_SHA256_128}

// maxSkew limits clockskew, and so the time for which authenticators are remembered.
const maxSkew = 24 * time.Hour

// ReadConf reads krb5.conf with the files that it includes.
func ReadConf(path string) (*Conf, error) { return readConf(path, disk{}) }

// readConf reads the file as Java 11 and later do. If brokers with these could not log in with it, but brokers with Java 8 can, it reads
// it as Java 8 does.
func readConf(path string, from files) (*Conf, error) {
	c, err := readProfile(path, &profile{files: from})
	var why string
	switch {
	case errors.Is(err, fs.ErrNotExist):
		why = err.Error()
	case err == nil && !c.findsKDC():
		why = fmt.Sprintf("%s has no KDC for the realm %q", path, c.DefaultRealm)
	default:
		return c, err
	}
	old, oldErr := readProfile(path, &profile{files: from, java8: true})
	switch {
	case oldErr == nil && old.findsKDC():
		old.Warnings = append(old.Warnings, why+". Only Java 8 can use this file, so Baton reads it as Java 8 does: "+
			"it ignores include and includedir before the first section, and the last value of a key counts")
		return old, nil
	case oldErr == nil && err != nil:
		err = fmt.Errorf("%w (Java 8 ignores this line, later versions do not)", err)
	}
	return c, err
}

// findsKDC reports whether there is a default realm whose KDCs are in the file, or may be in DNS.
func (c *Conf) findsKDC() bool {
	return c.DefaultRealm != "" && (c.lookupKDC || len(c.kdcs[c.DefaultRealm]) > 0)
}

func readProfile(path string, p *profile) (*Conf, error) {
	if err := p.read(path, nil); err != nil {
		return nil, err
	}
	d := p.root.section("libdefaults")
	c := &Conf{
		Path: path, DefaultRealm: d.first("default_realm"), kdcs: map[string][]string{}, domains: map[string]string{}, skew: 5 * time.Minute, keyTab: d.first("default_keytab_name"),
		canonicalize: d.boolean("dns_canonicalize_hostname", true), lookupKDC: d.boolean("dns_lookup_kdc", d.boolean("dns_fallback", true)),
		udp: d.first("udp_preference_limit") != "1", permitted: encryptionTypes(d.first("permitted_enctypes")),
	}
	if seconds, err := strconv.ParseUint(d.first("clockskew"), 10, 31); err == nil {
		c.skew = min(time.Duration(seconds)*time.Second, maxSkew)
	}
	for realm, s := range p.root.section("realms").sections {
		for _, kdc := range strings.FieldsFunc(strings.Join(s.values["kdc"], " "), isSeparator) {
			if _, _, err := net.SplitHostPort(kdc); err != nil {
				kdc = net.JoinHostPort(strings.Trim(kdc, "[]"), "88")
			}
			c.kdcs[realm] = append(c.kdcs[realm], kdc)
		}
	}
	for domain, realms := range p.root.section("domain_realm").values {
		if domain == strings.ToLower(domain) { // Java looks for the host in lower case
			c.domains[domain] = realms[0]
		}
	}
	var err error
	if c.loginTypes, err = c.preferred(d, "default_tkt_enctypes"); err != nil {
		return nil, err
	}
	if c.serviceTypes, err = c.preferred(d, "default_tgs_enctypes"); err != nil {
		return nil, err
	}
	c.readWeakTypes(d)
	if !p.java8 {
		c.warnRepeated(d, usedDefaults)
		domains := p.root.section("domain_realm")
		c.warnRepeated(domains, slices.Sorted(maps.Keys(domains.values)))
	}
	return c, nil
}

// usedDefaults are the keys of [libdefaults] that Baton reads.
var usedDefaults = []string{"allow_weak_crypto", "clockskew", "default_keytab_name", "default_realm", "default_tgs_enctypes",
	"default_tkt_enctypes", "dns_canonicalize_hostname", "dns_fallback", "dns_lookup_kdc", "permitted_enctypes", "udp_preference_limit"}

// warnRepeated warns about those keys whose first and last values differ.
func (c *Conf) warnRepeated(s *section, keys []string) {
	for _, key := range keys {
		if values := s.values[key]; len(values) > 1 && values[0] != values[len(values)-1] {
			c.Warnings = append(c.Warnings, fmt.Sprintf("%s: %s is both %.80q and %.80q. Baton uses the first value, "+
				"as Java 11 and later do, but Java 8 uses the last one and reads no included files: keep only one",
				c.Path, key, values[0], values[len(values)-1]))
		}
	}
}

// weakTypes are those that Java has besides AES and single DES, which no KDC allows any more.
var weakTypes = []int32{etypeID.DES3_CBC_SHA1_KD, etypeID.RC4_HMAC}

// readWeakTypes finds out whether brokers ask for session keys that Baton cannot use. Without allow_weak_crypto, only old ones do.
func (c *Conf) readWeakTypes(defaults *section) {
	kinds := slices.Concat(aesTypes, weakTypes)
	if list := cmp.Or(defaults.first("default_tgs_enctypes"), defaults.first("permitted_enctypes")); list != "" {
		known := kinds
		kinds = slices.DeleteFunc(encryptionTypes(list), func(id int32) bool { return !slices.Contains(known, id) })
	}
	switch weak := slices.IndexFunc(kinds, func(id int32) bool { return slices.Contains(weakTypes, id) }); {
	case weak >= 0 && defaults.boolean("allow_weak_crypto", false):
		c.brokerTypes = kinds
	case weak == 0:
		c.Warnings = append(c.Warnings, c.Path+" prefers RC4 or 3DES to AES for session keys. Brokers with a Java before 8u351 or 11.0.17 "+
			"may get such keys, and then cannot log in to Baton: put AES first in default_tgs_enctypes")
	}
}

// preferred returns the AES types of a list.
func (c *Conf) preferred(defaults *section, key string) ([]int32, error) {
	if defaults.first(key) == "" {
		key = "permitted_enctypes"
	}
	list := defaults.first(key)
	if list == "" {
		return aesTypes, nil
	}
	found := slices.DeleteFunc(encryptionTypes(list), func(id int32) bool { return !slices.Contains(aesTypes, id) })
	if len(found) == 0 {
		return nil, fmt.Errorf("%s: %s = %.200s: expected a list with an AES type, such as aes256-cts-hmac-sha1-96", c.Path, key, list)
	}
	return found, nil
}

// encryptionTypes returns the known types of a list.
func encryptionTypes(list string) (out []int32) {
	for _, name := range strings.FieldsFunc(strings.ToLower(list), isSeparator) {
		id := etypeID.ETypesByName[name]
		if id == etypeID.DES3_CBC_SHA1 { // Java and MIT mean the other one by this name
			id = etypeID.DES3_CBC_SHA1_KD
		}
		if id != 0 && !slices.Contains(out, id) {
			out = append(out, id)
		}
	}
	return out
}

func isSeparator(r rune) bool { return r == ' ' || r == ',' || r == '\t' }

// realmOf returns the realm of a host: that of the host itself, of the nearest domain above it, or the default one.
func (c *Conf) realmOf(host string) string {
	realm := c.domains[host]
	for found := true; realm == "" && found; {
		if _, host, found = strings.Cut(host, "."); found {
			realm = cmp.Or(c.domains["."+host], c.domains[host])
		}
	}
	return cmp.Or(realm, c.DefaultRealm)
}
