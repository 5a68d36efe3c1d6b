package clientprops

import (
	"cmp"
	"errors"
	"strings"

	"baton/config"
	"baton/internal/auth/kerberos"
)

// confKey is a JVM option of Kafka's tools. Baton takes it from the file, too.
const confKey = "java.security.krb5.conf"

// kerberos reads the login for GSSAPI.
func (r *reader) kerberos(s *config.SASL) {
	const serviceKey = "sasl.kerberos.service.name"
	expected := `com.sun.security.auth.module.Krb5LoginModule required useTicketCache=true;`
	if r.find("sasl.mechanism") == nil {
		expected += " (sasl.mechanism is not set, and its default is GSSAPI)"
	}
	m, ok := r.module(expected)
	if !ok {
		return
	}
	if !strings.HasSuffix(m.Class, "Krb5LoginModule") {
		r.bad(loginKey, expected)
		return
	}
	conf := cmp.Or(r.value(confKey), r.javaOption(confKey), kerberos.DefaultConf)
	k, err := kerberos.ReadSettings(func(name string) string { return m.Options[name] }, conf, r.env)
	if _, inConf := errors.AsType[*kerberos.ConfError](err); inConf {
		r.bad(confKey, "a krb5.conf: "+err.Error())
		return
	} else if err != nil {
		r.bad(loginKey, err.Error())
		return
	}
	if k.Service = cmp.Or(k.Service, r.value(serviceKey)); k.Service == "" {
		r.bad(serviceKey, "the first part of the brokers' Kerberos principals, usually kafka")
	}
	s.User, s.Kerberos = cmp.Or(k.Principal, k.TicketCache), k
}
