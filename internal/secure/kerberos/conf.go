package kerberos

import (
	"cmp"
	"fmt"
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

	kdcs         map[string][]string // host:port by realm, in the order of the file
	domains      map[string]string   // realms by host or domain, in lower case
	loginTypes   []int32             // encryption types for logins, in order of preference; only AES, at least one
	serviceTypes []int32             // the same for the session keys of services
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

func readConf(path string, from files) (*Conf, error) {
	p := &profile{files: from}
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
	return c, nil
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
		if id := etypeID.ETypesByName[name]; id != 0 && !slices.Contains(out, id) {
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
