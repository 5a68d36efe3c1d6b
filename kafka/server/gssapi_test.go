package server_test

import (
	"encoding/binary"
	"testing"

	"baton/config"
	"baton/internal/auth/kerberos"
	"baton/internal/auth/principal"
	"baton/kafka/wire"
	"baton/testbed/kit/kdctest"
	"baton/testbed/kit/localkdc"
	"baton/testbed/kit/securetest"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (p *peer) sendToken(token []byte) {
	p.t.Helper()
	if _, err := p.nc.Write(wire.EndFrame(append(wire.BeginFrame(nil), token...), 0)); err != nil {
		p.t.Fatal(err)
	}
}

// Clients can send the tokens of GSSAPI without SaslHandshake and SaslAuthenticate. They expect no answer to the last one.
func TestKerberosWithBareTokens(t *testing.T) {
	t.Parallel()
	kdc := kdctest.Start(t, localkdc.Options{})
	k, err := securetest.KerberosSettings(kdc.Conf, "kafka/h", kdc.Keytab("kafka/h"), "kafka")
	if err != nil {
		t.Fatal(err)
	}
	k.Rules, _ = principal.ParseKerberosRules("DEFAULT", kdc.Realm)
	const maxFrame = 8 << 10
	r := newSASLEndpoint(t, config.SASL{Enabled: []string{"GSSAPI"}, Kerberos: k, MaxReceiveSize: maxFrame}, nil)
	client := kerberos.NewLogins().Client(k)
	// begin sends a ticket after some requests, and returns the last token.
	begin := func(before ...kmsg.Request) (*peer, []byte) {
		p := r.dial(t)
		for _, req := range before {
			p.ask(req)
		}
		attempt, err := client.Begin(t.Context(), "h", "")
		if err != nil {
			t.Fatal(err)
		}
		p.sendToken(attempt.First)
		offer, err := wire.ReadFrame(p.br, nil, maxFrame)
		if err != nil {
			t.Fatal(err)
		}
		last, err := attempt.Answer(offer)
		if err != nil {
			t.Fatal(err)
		}
		return p, last
	}
	versions := kmsg.NewPtrApiVersionsRequest()
	for _, before := range [][]kmsg.Request{nil, {versions}, {versions, &kmsg.SASLHandshakeRequest{Mechanism: "GSSAPI"}}} {
		p, last := begin(before...)
		p.sendToken(last)
		p.ask(versions)
		p.checkServed()
	}

	// Half a login allows no request, and no frame above the limit.
	p, _ := begin()
	p.send(kmsg.NewPtrListGroupsRequest())
	p.expectClosed()
	p, _ = begin()
	_, _ = p.nc.Write(binary.BigEndian.AppendUint32(nil, maxFrame+1))
	p.expectClosed()
	p = r.dial(t)
	p.sendToken([]byte("\x60 no ticket"))
	p.expectClosed()

	// With these settings, sarama logs in as its releases up to 1.46 always do.
	c := sarama.NewConfig()
	c.ApiVersionsRequest = false
	c.Net.SASL.Enable, c.Net.SASL.Version, c.Net.SASL.Mechanism = true, sarama.SASLHandshakeV0, sarama.SASLTypeGSSAPI
	c.Net.SASL.GSSAPI = sarama.GSSAPIConfig{AuthType: sarama.KRB5_KEYTAB_AUTH, KeyTabPath: kdc.Keytab("alice"), KerberosConfigPath: kdc.Conf,
		ServiceName: "kafka", Username: "alice", Realm: kdc.Realm, DisablePAFXFAST: true, BuildSpn: func(_, _ string) string { return "kafka/h" }}
	b := sarama.NewBroker(r.Addr(listener).String())
	if err := b.Open(c); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = b.Close() }()
	if _, err := b.ListGroups(&sarama.ListGroupsRequest{}); err != nil {
		t.Error(err)
	}
}
