package simbroker

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// SaslHandshake and SaslAuthenticate on a listener without SASL, or after the login. security.go handles logins.
func saslHandshake(_ *process, _ *request, req *kmsg.SASLHandshakeRequest) kmsg.Response {
	resp := respond[*kmsg.SASLHandshakeResponse](req)
	resp.ErrorCode = kerr.IllegalSaslState.Code
	return resp
}

func saslAuthenticate(_ *process, _ *request, req *kmsg.SASLAuthenticateRequest) kmsg.Response {
	resp := respond[*kmsg.SASLAuthenticateResponse](req)
	resp.ErrorCode = kerr.IllegalSaslState.Code
	return resp
}
