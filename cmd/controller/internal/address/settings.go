package address

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf16"

	"baton/admin/check"
	"baton/cluster"
	"baton/config"
	"baton/internal/auth/oauth"
	"baton/internal/phrase"
)

// This file writes the settings of a Baton for a cluster. It is pure. A value that the operator has to supply has a comment that begins
// with fillIn, and a placeholder in angle brackets.

const (
	fillIn    = "FILL IN: "
	firstPort = 9290
	jaasKey   = "java.security.auth.login.config"
	zkTLSKey  = "zookeeper.ssl.client.enable"
	// listenerPrefix begins the keys of one listener's settings.
	listenerPrefix = "listener.name."
)

// settingsFile is a properties file in the making.
type settingsFile struct {
	strings.Builder
	open     int // how many values the operator has to supply
	defaults *config.Config
	heading  string // of a section that is only written if it gets a line
	// protocols has the security protocol of each listener that brokers publish, and names their order.
	protocols map[string]string
	names     []string
}

// Settings returns a properties file for a Baton that only watches, and how many of its values the operator has to supply. The look needs
// all topics. packaged is whether this host has the directories of Baton's packages.
func (l *Look) Settings(packaged bool) (text string, open int, err error) {
	f := &settingsFile{protocols: map[string]string{}}
	if f.defaults, _, err = config.LoadWithoutNode("", nil, nil); err != nil {
		return "", 0, err
	}
	f.comment("Baton's settings for the cluster " + l.ClusterID + ", from `baton config init`.")
	f.comment("Replace each text in angle brackets, and then run `baton check --config FILE`.")
	f.section("The brokers have to use the same ZooKeeper and chroot.")
	f.zooKeeper(l.brokers, l.config)
	f.section("observe: only watch until an operator runs `baton takeover`.")
	if !l.facts.Control.NoTakeover {
		f.comment("An operator has run it in this cluster, so this Baton can claim the role unless `baton handback` was run since.")
	}
	f.set("controller.mode", string(config.Observe))
	f.section("No broker and no Baton has had this id. Each further Baton needs another one.")
	f.set("node.id", fmt.Sprint(l.freeID()))
	f.listeners(l.brokers)
	if b := l.brokers.controller(l.role.Controller); b != nil {
		f.likeBroker(b, l.config)
	} else {
		f.WriteString("\n")
		f.ask("broker.config", "<path>", "a copy of a broker's server.properties, because the brokers have not shown their settings.")
		f.comment("If the brokers start with -D" + jaasKey + ", set this key, too.")
	}
	if b := l.brokers.controller(l.role.Controller); l.config.ZooKeeperTLS() != nil && (b == nil || b.Configs[zkTLSKey] != "true") {
		f.section("TLS for ZooKeeper, as this command has used it.")
		f.zooKeeperTLS(l.config)
	}
	f.section("The web page and the metrics. Only this host reaches this address, which is enough for one Baton.")
	f.comment("For Batons or Prometheus on other hosts, use an address that they reach. A second Baton on this host needs another port.")
	f.set("admin.listener", f.defaults.AdminListener)
	if packaged {
		f.section("The paths of Baton's packages. Remove them for another Baton on this host, which then gets a directory of its own.")
		f.set("admin.socket", "/run/baton/admin.sock")
		f.set("journal.dir", "/var/lib/baton/journal")
		f.comment("Backups of ZooKeeper, which contain secrets. Use another disk than ZooKeeper's.")
		f.set("backup.dir", "/var/lib/baton/backup")
	} else {
		f.section("The socket, the journal and the backups of ZooKeeper are below ~/.local/state/baton.")
		f.comment("If ZooKeeper uses the same disk, set backup.dir to a directory on another one.")
	}
	return f.String(), f.open, nil
}

// zooKeeper prints the brokers' zookeeper.connect. One server is enough for a command, but a Baton would lose the role with it.
func (f *settingsFile) zooKeeper(bs brokers, own *config.Config) {
	used, theirs := own.Value(connectKey), ""
	for _, b := range bs {
		if connect := zooKeeperOf(b); check.CountServers(connect) > check.CountServers(theirs) {
			theirs = connect
		}
	}
	switch {
	case theirs == "":
		f.comment("The brokers have not shown theirs. Name all servers of the ensemble, or Baton loses the role when these stop.")
		theirs = used
	case check.CountServers(theirs) < len(own.ZooKeeperServers):
		theirs = used
	case theirs != used:
		f.comment("This is their value. The command has reached ZooKeeper at " + used + ".")
	}
	f.set(connectKey, theirs)
}

// zooKeeperTLS adds the settings with which the command has reached ZooKeeper. Brokers do not show those from the options of their JVM.
func (f *settingsFile) zooKeeperTLS(own *config.Config) {
	for _, key := range config.Keys() {
		switch {
		case !strings.HasPrefix(key, "zookeeper.ssl.") || !own.Given(key):
		case strings.HasSuffix(key, "store.location"):
			f.ask(key, "<path>", storeOf(key))
		case config.IsSecret(key):
			f.ask(key, "<value>", unshown(key))
		default:
			f.set(key, own.Value(key))
		}
	}
}

// freeID returns the first id for Batons that the cluster does not know.
func (l *Look) freeID() int32 {
	used := slices.Concat(l.Batons, l.Unreadable, l.Forgotten, l.Drained)
	for _, b := range l.Brokers {
		used = append(used, b.ID)
	}
	for _, b := range l.Away {
		used = append(used, b.ID)
	}
	for _, m := range l.role.Members {
		used = append(used, m.ID)
	}
	id := int32(config.MinRecommendedID + 1)
	for slices.Contains(used, id) {
		id++
	}
	return id
}

// listeners gives Baton a listener for each one that the brokers publish.
func (f *settingsFile) listeners(bs brokers) {
	for _, b := range bs {
		for _, e := range b.Endpoints {
			if _, known := f.protocols[e.Listener]; !known {
				f.protocols[e.Listener], f.names = cluster.ProtocolName(e.Protocol), append(f.names, e.Listener)
			}
		}
	}
	f.WriteString("\n")
	if len(f.names) == 0 {
		f.ask("listeners", fmt.Sprint("<listener>://<host>:", firstPort), "an address of Baton's host for each listener of the brokers.")
		return
	}
	var listeners, protocols []string
	for i, name := range f.names {
		listeners = append(listeners, fmt.Sprintf("%s://<host>:%d", name, firstPort+i))
		protocols = append(protocols, name+":"+f.protocols[name])
	}
	f.comment("All clients of these listeners will connect to Baton, also producers and consumers: test that with `baton check --reach`.")
	if len(f.names) > 1 {
		f.comment("Leave out a listener whose clients cannot reach this host, and add it to verdict.ignored.listeners.")
	}
	f.ask("listeners", strings.Join(listeners, ","), "the name or address by which brokers and clients reach Baton's host.")
	if slices.ContainsFunc(bs, hasSettings) { // otherwise broker.config has them
		f.set("listener.security.protocol.map", strings.Join(protocols, ","))
	}
}

// likeBroker adds the static settings by which clients log in at a broker, as far as they are not the defaults.
func (f *settingsFile) likeBroker(b *check.Broker, own *config.Config) {
	interBroker := strings.ToUpper(cmp.Or(b.Configs["inter.broker.listener.name"], b.Configs["security.inter.broker.protocol"]))
	f.set("inter.broker.listener.name", cmp.Or(interBroker, config.Plaintext))
	if name := b.Configs["control.plane.listener.name"]; name != "" {
		f.set("control.plane.listener.name", name)
	}
	f.heading = fmt.Sprintf("Logins, as on broker %d. On a broker's host, broker.config=/etc/kafka/server.properties can replace them.", b.ID)
	defer func() { f.heading = "" }()
	static := b.Static()
	for key, value := range b.Configs {
		// Listeners and stores are often configured only dynamically, and Baton cannot connect without them.
		if _, ok := static[key]; !ok && (strings.HasPrefix(key, listenerPrefix) || strings.HasSuffix(key, "store.location")) {
			static[key] = value
		}
	}
	keys := slices.Concat(slices.Collect(maps.Keys(static)), b.Unshown)
	slices.Sort(keys)
	for _, key := range keys {
		value, shown := static[key]
		switch {
		case key == config.AllowEveryoneKey:
			f.allowEveryone(b, interBroker)
		case !f.applies(key, b) || shown && f.isDefault(key, value):
		case strings.HasSuffix(key, "store.location"):
			f.ask(key, "<path>", storeOf(key)+" The broker has "+value+".")
		case !shown || config.IsSecret(key) || strings.HasSuffix(key, ".url") && oauth.ShowURL(value) != value:
			f.ask(key, "<value>", unshown(key))
		default:
			f.set(key, value)
		}
	}
	f.notInSettings(b, interBroker, own)
}

// allowEveryone adds nothing unless Baton cannot ask the brokers for that setting, because it cannot repeat the logins of a listener.
func (f *settingsFile) allowEveryone(b *check.Broker, interBroker string) {
	unasked := slices.DeleteFunc(slices.Clone(f.names), func(name string) bool { return !b.HasUnrepeatableLogins(name, f.protocols[name]) })
	if len(unasked) > 0 {
		f.comment(fmt.Sprintf("If the brokers have %s=true, set broker.config. Otherwise the clients of %s need ACLs at Baton.",
			config.AllowEveryoneKey, strings.Join(unasked, ", ")))
	}
	if slices.Contains(unasked, interBroker) {
		f.ask(config.AllowEveryoneKey, "<value>", "as in the brokers' server.properties. It counts only for the requests of brokers.")
	}
}

// applies reports whether Baton needs a copy of a key of the broker.
func (f *settingsFile) applies(key string, b *check.Broker) bool {
	protocols := slices.Collect(maps.Values(f.protocols))
	uses := func(part string) bool {
		return slices.ContainsFunc(protocols, func(p string) bool { return strings.Contains(p, part) })
	}
	if strings.HasPrefix(key, listenerPrefix) {
		return slices.ContainsFunc(f.names, func(name string) bool {
			rest, ok := strings.CutPrefix(key, listenerPrefix+strings.ToLower(name)+".")
			return ok && slices.ContainsFunc([]string{"ssl.", "sasl.", "principal.builder.", "connections.max.reauth."},
				func(part string) bool { return strings.Contains("."+rest, "."+part) })
		})
	}
	family, _, _ := strings.Cut(key, ".")
	switch {
	case !slices.Contains(config.Keys(), key), key == "sasl.jaas.config": // brokers use a login only with the prefix of a listener
		return false
	case strings.HasPrefix(key, "zookeeper.ssl."):
		return b.Configs[zkTLSKey] == "true"
	case family == "ssl":
		return uses("SSL")
	case family == "sasl", key == "connections.max.reauth.ms":
		return uses("SASL")
	}
	return slices.Contains([]string{"authorizer", "super", "principal"}, family) || key == "zookeeper.set.acl"
}

// isDefault reports whether Baton behaves the same without a setting.
func (f *settingsFile) isDefault(key, value string) bool {
	switch {
	case strings.HasSuffix(key, "store.type"): // Baton recognizes the format by the content
		return true
	case strings.HasPrefix(key, listenerPrefix): // it may override a setting for all listeners
		return false
	case key == "principal.builder.class":
		return value == "" || strings.HasSuffix(value, ".DefaultKafkaPrincipalBuilder")
	}
	return value == f.defaults.Value(key)
}

func storeOf(key string) string {
	switch {
	case strings.HasSuffix(key, "truststore.location"):
		return "a trust store with the same CAs as the brokers'."
	case strings.HasPrefix(key, "zookeeper."):
		return "a key store with the brokers' certificate for ZooKeeper."
	}
	return "a key store with a certificate for Baton's host, from the brokers' CA."
}

func unshown(key string) string {
	switch {
	case strings.HasSuffix(key, "sasl.jaas.config"):
		return "the login module with its options, as in the brokers' server.properties."
	case strings.HasSuffix(key, ".password"):
		return "the password of this store or key."
	}
	return "as in the brokers' server.properties. They do not show it."
}

// notInSettings asks for what brokers have in the options of their JVM, or in Java classes.
func (f *settingsFile) notInSettings(b *check.Broker, interBroker string, own *config.Config) {
	lacksLogin := func(listener string) bool {
		return strings.HasPrefix(f.protocols[listener], "SASL") && !slices.ContainsFunc(b.Unshown, func(key string) bool {
			return strings.HasPrefix(key, listenerPrefix+strings.ToLower(listener)+".") && strings.HasSuffix(key, ".sasl.jaas.config")
		})
	}
	protected := b.Configs["zookeeper.set.acl"] == "true" && b.Configs["zookeeper.ssl.keystore.location"] == ""
	if protected || own.ZooKeeperLogin != nil || slices.ContainsFunc(f.names, lacksLogin) {
		f.ask(jaasKey, "<path>", "the JAAS file that the brokers get with -D"+jaasKey+".")
	}
	kind := config.KindOfAuthorizer(b.Configs[check.AuthorizerKey])
	if kind == config.OtherAuthorizer {
		f.ask(check.FallbackKey, "<value>", "ask.brokers or super.users, because Baton cannot run the brokers' authorizer.")
	}
	builder := cmp.Or(b.Configs[listenerPrefix+strings.ToLower(interBroker)+".principal.builder.class"], b.Configs["principal.builder.class"])
	if kind != config.NoAuthorizer && !f.isDefault("principal.builder.class", builder) {
		f.ask("controller.principal.map", "<value>", "Baton cannot run "+builder+": "+config.PrincipalMapAdvice(interBroker)+".")
	}
}

func (f *settingsFile) section(text string) {
	f.WriteString("\n")
	f.comment(text)
}

func (f *settingsFile) comment(text string) { f.line("# " + phrase.Printable(text)) }

func (f *settingsFile) line(text string) {
	if heading := f.heading; heading != "" {
		f.heading = ""
		f.section(heading)
	}
	f.WriteString(text + "\n")
}

func (f *settingsFile) ask(key, placeholder, what string) {
	f.open++
	f.comment(fillIn + what)
	f.set(key, placeholder)
}

func (f *settingsFile) set(key, value string) {
	f.line(escape(key, " =:#!") + "=" + escape(strings.TrimSpace(value), ""))
}

// escape writes a text so that a properties file has it literally, in ASCII. special are further characters that need an escape.
func escape(text, special string) string {
	var out strings.Builder
	for _, unit := range utf16.Encode([]rune(text)) {
		switch r := rune(unit); {
		case r < ' ' || r > '~':
			fmt.Fprintf(&out, `\u%04x`, r)
		case r == '\\' || strings.ContainsRune(special, r):
			out.WriteString(`\` + string(r))
		default:
			out.WriteRune(r)
		}
	}
	return out.String()
}

// UsesZooKeeper reports whether a value of zookeeper.connect names the ZooKeeper of the command, or that of a broker.
func (l *Look) UsesZooKeeper(connect string) bool {
	return config.SameZooKeeper(connect, l.config.Value(connectKey)) ||
		slices.ContainsFunc(l.brokers, func(b check.Broker) bool { return config.SameZooKeeper(connect, zooKeeperOf(b)) })
}
