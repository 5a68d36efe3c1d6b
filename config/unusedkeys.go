package config

// This file warns about keys that Baton does not use. A warning says "has no effect" only if brokers ignore the key, too.

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"baton/internal/spelling"
)

// settingName matches the name of a setting. No part of a private key or of a user name with a password looks like that.
var settingName = regexp.MustCompile(`^[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)+$`)

// nameKeys warns about keys without effect: broker settings in one message, those of a broker's plug-ins in another one, and
// each other unknown key in its own.
func (l *loader) nameKeys() {
	var ignored, unknown []string
	secret := "" // the key before this one, if its value is secret
	for _, key := range l.order {
		g, given := l.raw[key]
		if !given {
			continue // a broker's node.id or advertised.listeners
		}
		before := secret
		if secret = ""; IsSecret(key) && g.origin == OriginFile {
			secret = key
		}
		if text := l.unapplied(key); text != "" {
			l.warn(SeverityError, []string{key}, "%s: %s=%s: %s", g.where, key, quote(trim(g.value)), text)
			continue
		}
		if text := l.withoutEffect(key); text != "" {
			l.warn(SeverityWarn, []string{key}, "%s: %s has no effect: %s", g.where, key, text)
			continue
		}
		if s := specOf(key); s != nil && (s.key == key || l.ownListener(key) != "") {
			continue
		}
		if strings.HasSuffix(key, "ssl.engine.factory.class") || strings.HasSuffix(key, ".class") && l.ownListener(key) != "" {
			continue // an error if the listener needs the class
		}
		if key == PolicyKey || key == PlacementKey {
			continue // see Unsupported
		}
		if key == "config.providers" || strings.HasPrefix(key, "config.providers.") {
			continue // see resolve
		}
		if isBrokerKey(key) {
			ignored = append(ignored, key)
			continue
		}
		hint := ""
		isName := settingName.MatchString(key) && !strings.HasSuffix(key, "LoginModule")
		if s := suggest(key); s != "" {
			hint = fmt.Sprintf(", did you mean %s?", s)
		} else if l.ofBroker(g) && (isName || before == "") {
			unknown = append(unknown, key)
			continue
		} else if before != "" && g.origin == OriginFile && !isName {
			// A private key or a JAAS configuration has several lines. If one lacks the \ at its end, the next line is read as a key.
			secret = before
			l.warn(SeverityWarn, []string{Hidden},
				"%s: unknown key %s; if this line belongs to the value of %s, the line before needs a \\ at its end", g.where, Hidden, before)
			continue
		}
		l.warn(SeverityWarn, []string{key}, "%s: unknown key %s%s", g.where, quote(key), hint)
	}
	if len(unknown) > 0 {
		l.warn(SeverityInfo, unknown, "settings of the broker that Kafka does not have, probably for its plug-ins, ignored: %s",
			strings.Join(unknown, ", "))
	}
	if len(ignored) > 0 {
		l.warn(SeverityInfo, ignored, "broker settings that Baton does not use, ignored: %s", strings.Join(ignored, ", "))
	}
}

// unappliedSetting is a setting of a feature that the brokers' own controller has and Baton lacks.
type unappliedSetting struct{ key, consequence string }

var unappliedSettings = []unappliedSetting{
	{"confluent.balancer.enable", "Self-Balancing runs in the broker that is the controller, so it does NOT run while Baton is active"},
}

// unapplied returns what users lose because Baton does not apply a key, "" if they lose nothing.
func (l *loader) unapplied(key string) string {
	i := slices.IndexFunc(unappliedSettings, func(s unappliedSetting) bool { return s.key == key })
	if i < 0 {
		return ""
	}
	if value := l.plainValue(key); value == "" || strings.EqualFold(value, "false") {
		return ""
	}
	return unappliedSettings[i].consequence
}

// plainValue returns the trimmed value of a key, from the config providers if they have it.
func (l *loader) plainValue(key string) string {
	value := l.raw[key].value
	if l.refers(value) {
		if resolved, err := l.resolve(value); err == nil {
			value = resolved
		}
	}
	return trim(value)
}

// withoutEffect explains why brokers, and Baton, ignore a key that looks like a setting for TLS or SASL. It is empty for any other key.
func (l *loader) withoutEffect(key string) string {
	if strings.HasPrefix(strings.ToLower(key), listenerPrefix) {
		return l.withoutEffectOnListener(key)
	}
	if key == "zookeeper.client.secure" {
		const why = "brokers have it only as an option of the JVM"
		if _, given := l.raw[zooKeeperTLSKey]; given {
			return why + ", and " + zooKeeperTLSKey + " counts"
		}
		return "set " + zooKeeperTLSKey + ", because " + why
	}
	// With any other prefix, the key is the login of a plug-in, such as a metrics reporter.
	mechanism, _ := strings.CutSuffix(key, "."+loginKey)
	if key == loginKey {
		mechanism = ""
	} else if mechanism == key || !isMechanism(mechanism) {
		return ""
	}
	for _, ln := range l.c.Listeners {
		if p := l.c.ListenerSecurityProtocolMap[ln.Name]; p == SASLPlaintext || p == SASLSSL {
			return scope{l, ln.Name}.needsPrefix(mechanism)
		}
	}
	return ""
}

// withoutEffectOnListener is withoutEffect for a key with the prefix of a listener.
func (l *loader) withoutEffectOnListener(key string) string {
	lower := strings.ToLower(key)
	s := scope{l, l.ownListener(lower)}
	if s.listener == "" {
		return ""
	}
	rest := strings.TrimPrefix(lower, s.prefix())
	if rest == loginKey {
		return s.needsPrefix("")
	}
	if mechanism, after, _ := strings.Cut(rest, "."); isMechanism(mechanism) {
		rest = after
	}
	switch {
	case lower != key && (specOf(lower) != nil || slices.Contains(listenerKeys(), rest)):
		return l.instead(lower, "listener, mechanism and setting must be in lower case, "+lower)
	case specOf(key) != nil, specByKey[rest] != nil, isBrokerKey(rest):
		return ""
	}
	if similar := spelling.Nearest(rest, listenerKeys()); similar != "" {
		meant := strings.TrimSuffix(lower, rest) + similar
		return l.instead(meant, "did you mean "+meant+"?")
	}
	return ""
}

// needsPrefix explains where a login module belongs. Without a mechanism, its example has the first one of the listener.
func (s scope) needsPrefix(mechanism string) string {
	if mechanism == "" {
		mechanism = append(items(s.c.ListenerValue(s.listener, enabledKey), ","), gssapi)[0]
	}
	key := s.loginKey(mechanism)
	return s.instead(key, "brokers need the prefix of a listener and a mechanism, for example "+key)
}

// instead returns a hint that recommends a key. If that key is already set, it says so, because the hint would change nothing.
func (l *loader) instead(key, hint string) string {
	if g, given := l.raw[key]; given {
		return fmt.Sprintf("the key in %s counts instead", g.where)
	}
	return hint
}

// isMechanism reports whether a part of a key names one of Kafka's SASL mechanisms.
func isMechanism(name string) bool {
	name = strings.ToUpper(name)
	return mechanisms[name] != "" || name == "OAUTHBEARER"
}

// listenerKeys returns the settings that brokers read with the prefix of a listener.
func listenerKeys() []string {
	return slices.DeleteFunc(knownKeys(), func(key string) bool {
		return !strings.HasPrefix(key, "ssl.") && !strings.HasPrefix(key, "sasl.") && !slices.Contains(otherListenerKeys, key)
	})
}

var otherListenerKeys = []string{
	builderKey, "connections.max.reauth.ms", "max.connections", "max.connection.creation.rate", "num.network.threads",
}
