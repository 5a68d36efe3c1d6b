package kerberos

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/types"
)

// lookupLimit bounds the questions to DNS for one name.
const lookupLimit = 10 * time.Second

// resolver is what this package needs of a net.Resolver.
type resolver interface {
	LookupHost(ctx context.Context, host string) ([]string, error)
	LookupAddr(ctx context.Context, addr string) ([]string, error)
	LookupSRV(ctx context.Context, service, proto, name string) (string, []*net.SRV, error)
}

// Name is a principal.
type Name struct {
	Parts []string
	Realm string
}

// ParseName reads a principal, which is in the given realm unless it has one.
func ParseName(text, realm string) Name {
	if i := strings.LastIndexByte(text, '@'); i >= 0 && !strings.HasSuffix(text[:i], `\`) {
		text, realm = text[:i], text[i+1:]
	}
	return Name{strings.Split(strings.ReplaceAll(text, `\@`, "@"), "/"), realm}
}

// String is the form that Java gives to the rules for user names.
func (n Name) String() string {
	return strings.ReplaceAll(strings.Join(n.Parts, "/"), "@", `\@`) + "@" + n.Realm
}

func (n Name) equal(other Name) bool {
	return n.Realm == other.Realm && slices.Equal(n.Parts, other.Parts)
}

// matches ignores the case, as Java does when it looks for a principal in a keytab or a ticket cache.
func (n Name) matches(other Name) bool { return strings.EqualFold(n.String(), other.String()) }

// grantsFor returns the realm for which this is the ticket-granting service, "" for any other principal.
func (n Name) grantsFor() string {
	if len(n.Parts) == 2 && n.Parts[0] == "krbtgt" {
		return n.Parts[1]
	}
	return ""
}

// granting is the service of the KDCs of the realm at that gives tickets for those of realm.
func granting(realm, at string) Name { return Name{[]string{"krbtgt", realm}, at} }

// message returns the name as requests have it. The type is only a hint for the KDC.
func (n Name) message(kind int32) types.PrincipalName {
	if n.grantsFor() != "" {
		kind = nametype.KRB_NT_SRV_INST
	}
	return types.PrincipalName{NameType: kind, NameString: n.Parts}
}

// target is a server as Baton knows it before it has asked DNS.
type target struct {
	service, host string
	address       string // not empty: the name that DNS has for it replaces host
	principal     string // not empty: it replaces all of the above
	asBroker      bool   // the request has the brokers' types of session keys, so Baton may be unable to use the ticket
}

func (t target) String() string { return cmp.Or(t.principal, t.service+"/"+t.host) }

// name returns the principal for which Java asks the KDC.
func (t target) name(dns resolver, conf *Conf) Name {
	if t.principal != "" {
		name := ParseName(t.principal, "")
		name.Realm = cmp.Or(name.Realm, conf.realmOf(name.Parts[len(name.Parts)-1]))
		return name
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupLimit)
	defer cancel()
	host := strings.ToLower(t.host)
	switch {
	case t.address != "":
		host = cmp.Or(nameOf(ctx, dns, t.address), host)
	case net.ParseIP(host) != nil:
		host = cmp.Or(nameOf(ctx, dns, host), host)
	case conf.canonicalize: // it only completes a short name: an alias stays
		if addresses, _ := dns.LookupHost(ctx, host); len(addresses) > 0 {
			// Java prefers IPv4.
			first := max(0, slices.IndexFunc(addresses, func(a string) bool { return !strings.Contains(a, ":") }))
			if full := nameOf(ctx, dns, addresses[first]); strings.HasPrefix(full, host+".") {
				host = full
			}
		}
	}
	host = strings.TrimSuffix(host, ".")
	return Name{[]string{t.service, host}, conf.realmOf(host)}
}

// nameOf returns the name of an address in lower case, "" if it has none. As in Java, it counts only if it has this address, too.
func nameOf(ctx context.Context, dns resolver, address string) string {
	names, _ := dns.LookupAddr(ctx, address)
	if len(names) == 0 {
		return ""
	}
	name := strings.TrimSuffix(names[0], ".")
	addresses, _ := dns.LookupHost(ctx, name)
	if !slices.ContainsFunc(addresses, func(a string) bool { return net.ParseIP(a).Equal(net.ParseIP(address)) }) {
		return ""
	}
	return strings.ToLower(name)
}
