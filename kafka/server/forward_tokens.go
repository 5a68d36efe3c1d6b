package server

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Delegation tokens (API keys 38 to 41) belong to the principal that requests them, so Baton forwards these requests only after a
// relayed login: otherwise a broker would take Baton's own principal for it.
// Like brokers, Baton rejects them if the client has no principal of its own.

func isAboutTokens(key kmsg.Key) bool {
	return key >= kmsg.CreateDelegationToken && key <= kmsg.DescribeDelegationToken
}

// tokenResponse returns the response to a request for delegation tokens that brokers reject on this connection. Otherwise, err closes
// the connection, and Java's admin client sends the request to another node. Both are nil for other requests, and for those that are
// forwarded unchanged, because brokers reject them on this listener, too.
func tokenResponse(who access, h header, frame []byte) (resp kmsg.Response, err error) {
	if !isAboutTokens(h.key) || who.protocol == plaintext && who.acls == nil {
		return nil, nil // see above
	}
	// A client with a certificate is anonymous only for Baton if it does not know the result of the brokers' principal builder.
	if who.protocol != plaintext && (who.protocol != ssl || who.principal != "User:"+anonymous || who.loggedIn != who.principal) {
		return nil, fmt.Errorf("%w: Baton forwards requests for delegation tokens only after a relayed login", errBackend)
	}
	resp = h.key.Response()
	resp.SetVersion(h.version)
	code := kerr.DelegationTokenRequestNotAllowed.Code
	switch resp := resp.(type) {
	case *kmsg.CreateDelegationTokenResponse:
		resp.ErrorCode, resp.IssueTimestamp, resp.ExpiryTimestamp, resp.MaxTimestamp, resp.HMAC = code, -1, -1, -1, []byte{}
		resp.PrincipalType, resp.PrincipalName, _ = strings.Cut(who.principal, ":")
		resp.TokenRequesterPrincipalType, resp.TokenRequesterPrincipalName = resp.PrincipalType, resp.PrincipalName
		if kind, name := tokenOwner(h, frame); name != "" {
			resp.PrincipalType, resp.PrincipalName = kind, name
		}
	case *kmsg.RenewDelegationTokenResponse:
		resp.ErrorCode, resp.ExpiryTimestamp = code, -1
	case *kmsg.ExpireDelegationTokenResponse:
		resp.ErrorCode, resp.ExpiryTimestamp = code, -1
	case *kmsg.DescribeDelegationTokenResponse:
		resp.ErrorCode, resp.TokenDetails = code, []kmsg.DescribeDelegationTokenResponseTokenDetail{}
	}
	return resp, nil
}

// tokenOwner returns the owner that a CreateDelegationToken request names from version 3 on.
func tokenOwner(h header, frame []byte) (kind, name string) {
	if h.version < 3 {
		return "", ""
	}
	b := frame[h.body:]
	for _, to := range []*string{&kind, &name} {
		size, end, ok := firstString(b, true)
		if !ok || end > len(b) {
			return "", ""
		}
		*to, b = string(b[end-max(size, 0):end]), b[end:]
	}
	return kind, name
}
