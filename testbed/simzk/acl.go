package simzk

import (
	"crypto/sha1"
	"encoding/base64"
	"net"
	"slices"
	"strconv"
	"strings"

	"baton/zkstore/jute"
)

// identity is an authenticated identity of a connection.
type identity struct{ scheme, id string }

// authenticate handles an auth packet of scheme digest or ip.
func (c *conn) authenticate(scheme string, auth []byte) bool {
	switch scheme {
	case "digest":
		// ZooKeeper accepts every name and password. ACLs decide what this identity may do.
		c.identify(identity{"digest", digest(string(auth))})
		return true
	case "ip":
		c.identify(identity{"ip", c.host})
		return true
	}
	return false
}

func (c *conn) identify(id identity) {
	if !slices.Contains(c.identities, id) {
		c.identities = append(c.identities, id)
	}
}

// digest converts user:password to user:base64(sha1(user:password)).
func digest(s string) string {
	sum := sha1.Sum([]byte(s))
	user, _, _ := strings.Cut(s, ":")
	return user + ":" + base64.StdEncoding.EncodeToString(sum[:])
}

// allowed reports whether an ACL grants a permission to one of the connection's identities. An empty ACL grants everything.
func (c *conn) allowed(acl []jute.ACL, perm int32) bool {
	if len(acl) == 0 {
		return true
	}
	for _, a := range acl {
		if a.Perms&perm == 0 {
			continue
		}
		if a.Scheme == "world" && a.ID == "anyone" {
			return true
		}
		for _, id := range c.identities {
			if id.scheme == a.Scheme && matches(id, a.ID) {
				return true
			}
		}
	}
	return false
}

func matches(id identity, expr string) bool {
	if id.scheme == "sasl" && id.id == "super" {
		return true
	}
	if id.scheme != "ip" {
		return id.id == expr
	}
	prefix, bits, ok := parseIP(expr)
	addr, _, ok2 := parseIP(id.id)
	if !ok || !ok2 {
		return false
	}
	mask := net.CIDRMask(bits, 32)
	return addr.Mask(mask).Equal(prefix.Mask(mask))
}

// parseIP parses an IPv4 address with an optional prefix length. ZooKeeper's ip scheme has nothing else.
func parseIP(expr string) (net.IP, int, bool) {
	addr, n, cut := strings.Cut(expr, "/")
	ip := net.ParseIP(addr).To4()
	if ip == nil {
		return nil, 0, false
	}
	if !cut {
		return ip, 32, true
	}
	bits, err := strconv.Atoi(n)
	return ip, bits, err == nil && bits >= 0 && bits <= 32
}

// fixACL validates a new ACL, and replaces entries of scheme auth by the client's identities.
func (c *conn) fixACL(acl []jute.ACL) ([]jute.ACL, jute.Code) {
	var out []jute.ACL
	for i, a := range acl {
		if slices.Contains(acl[:i], a) {
			continue
		}
		switch {
		case a.Scheme == "world" && a.ID == "anyone":
			out = append(out, a)
		case a.Scheme == "auth":
			n := len(out)
			for _, id := range c.identities {
				if id.scheme != "ip" {
					out = append(out, jute.ACL{Perms: a.Perms, Scheme: id.scheme, ID: id.id})
				}
			}
			if len(out) == n {
				return nil, jute.InvalidACL
			}
		case a.Scheme == "digest" && validDigest(a.ID), a.Scheme == "ip" && validIP(a.ID), a.Scheme == "sasl" && len(c.srv.o.Users) > 0 && validPrincipal(a.ID),
			a.Scheme == "x509" && c.srv.o.CertificateID != nil && strings.Contains(a.ID, "="):
			out = append(out, a)
		default:
			return nil, jute.InvalidACL
		}
	}
	if len(out) == 0 {
		return nil, jute.InvalidACL
	}
	return out, jute.OK
}

// validDigest reports whether an id has exactly two parts. ZooKeeper ignores empty parts at the end, as Java's split does.
func validDigest(id string) bool {
	parts := strings.Split(strings.TrimRight(id, ":"), ":")
	return len(parts) == 2
}

func validIP(id string) bool {
	_, _, ok := parseIP(id)
	return ok
}

// withoutHashes returns the ACL as clients without admin permission get it: without the hashes of digests.
func withoutHashes(acl []jute.ACL) []jute.ACL {
	out := slices.Clone(acl)
	for i, a := range out {
		if a.Scheme == "digest" {
			user, _, ok := strings.Cut(a.ID, ":")
			if ok {
				out[i].ID = user + ":x"
			}
		}
	}
	return out
}
