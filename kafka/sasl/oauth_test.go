package sasl

import (
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/config"
	"baton/internal/auth/oauth"
	"baton/kafka/wire"
)

// A broker's first answer to a bad token has no error code. Its text must not bring the token into a log.
func TestARejectedToken(t *testing.T) {
	s, err := oauth.ReadSettings(oauth.Input{Value: func(string) string { return "" }, Options: []string{"unsecuredLoginStringClaim_sub"},
		Option: func(name string) string { return map[string]string{"unsecuredLoginStringClaim_sub": "kafka"}[name] }})
	if err != nil {
		t.Fatal(err)
	}
	for _, lastCode := range []int16{58, 0} {
		ours, theirs := net.Pipe()
		go func() {
			defer theirs.Close()
			for i := range 3 {
				frame, _ := wire.ReadFrame(theirs, nil, wire.MaxFrame)
				h, body, _ := wire.ParseRequestHeader(frame)
				resp := kmsg.Response(&kmsg.SASLAuthenticateResponse{Version: 1, ErrorCode: lastCode})
				switch i {
				case 0:
					resp = &kmsg.SASLHandshakeResponse{Version: 1}
				case 1:
					resp = &kmsg.SASLAuthenticateResponse{Version: 1, SASLAuthBytes: append([]byte(`{"status":"invalid_token"} `), body[4:]...)}
				}
				theirs.Write(wire.AppendResponse(nil, h.CorrelationID, resp))
			}
		}()
		_, err := LoginAt(t.Context(), ours, config.SASL{Mechanism: OAuthBearer}, Broker{OAuth: oauth.NewClient(s, nil)})
		login, ok := errors.AsType[*LoginError](err)
		if !ok || !login.Rejected || !strings.Contains(err.Error(), "invalid_token") || strings.Contains(err.Error(), "eyJ") {
			t.Errorf("with error %d at the end: %v", lastCode, err)
		}
	}
}
