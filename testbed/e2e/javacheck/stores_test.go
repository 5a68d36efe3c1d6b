package javacheck_test

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	_ "embed"
	"encoding/hex"
	"fmt"
	mathrand "math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.uber.org/zap"

	"baton/config"
	"baton/kafka/secure"
	"baton/testbed/e2e/javaprog"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/securetest"
	"baton/testbed/kit/tier"
)

//go:embed Stores.java
var storesSource []byte

// storeMaker makes random key stores and trust stores with Java.
type storeMaker struct {
	*testing.T
	java *javaprog.Program
	r    *mathrand.Rand
	dir  string
	cas  []*securetest.Pair
	keys []string // entries with a key, as Stores.java has them
}

func newStoreMaker(t *testing.T) *storeMaker {
	t.Helper()
	m := &storeMaker{T: t, java: javaprog.Start(t, kafka.DefaultVersion, "Stores", map[string][]byte{"Stores.java": storesSource}), r: mathrand.New(mathrand.NewPCG(1, 0)), dir: t.TempDir()}
	for i := range 2 {
		ca, err := securetest.NewCA(fmt.Sprint("CA ", i))
		must(t, err)
		m.cas = append(m.cas, ca)
	}
	for i := range 4 {
		o, algorithm := securetest.Options{Hosts: []string{"kafka1"}}, "EC"
		if i%2 == 1 {
			key, err := rsa.GenerateKey(rand.Reader, 2048)
			must(t, err)
			o.Key, algorithm = crypto.Signer(key), "RSA"
		}
		pair, err := m.cas[i/2].Issue(o)
		must(t, err)
		key, err := x509.MarshalPKCS8PrivateKey(pair.Key)
		must(t, err)
		m.keys = append(m.keys, fmt.Sprintf("%s/%x/%x/%x", algorithm, key, pair.Certificate.Raw, m.cas[i/2].Certificate.Raw))
	}
	return m
}

// store makes a store, and returns the settings for it. Some are wrong or missing.
func (m *storeMaker) store(what string) []string {
	m.Helper()
	file, format, password, ofKeys := filepath.Join(m.dir, what), pick(m.r, []string{"JKS", "PKCS12"}), "secret1", "secret1"
	if format == "JKS" && m.r.IntN(4) == 0 {
		ofKeys = "secret2"
	}
	var entries []string
	several := m.r.IntN(2) == 0
	for range max(m.r.IntN(4), m.r.IntN(2)) {
		if key := what == "keystore" && m.r.IntN(5) > 0; key && (several || len(entries) == 0) {
			entries = append(entries, pick(m.r, m.keys))
		} else if !key && (format == "JKS" || !several) { // Baton does not read PKCS#12 stores with several keys and trusted certificates, and says so
			entries = append(entries, hex.EncodeToString(pick(m.r, m.cas).Certificate.Raw))
		}
	}
	ask(m.T, m.java, "make %s %s %s %s %s", file, format, password, ofKeys, strings.Join(entries, " "))
	settings := []string{"ssl." + what + ".location=" + file}
	if m.r.IntN(20) == 0 {
		settings[0] += ".missing"
	}
	if m.r.IntN(4) > 0 {
		settings = append(settings, "ssl."+what+".type="+pick(m.r, []string{format, format, format, "JKS", "PKCS12", "pkcs12"}))
	}
	if m.r.IntN(6) > 0 {
		settings = append(settings, "ssl."+what+".password="+pick(m.r, []string{password, password, password, password, password, "wrong1"}))
	}
	if what == "keystore" && (ofKeys != password || m.r.IntN(3) == 0) {
		keyPassword := ofKeys
		if format == "JKS" && m.r.IntN(4) == 0 { // Baton opens the keys of a PKCS#12 store with its own password
			keyPassword = "wrong1"
		}
		settings = append(settings, "ssl.key.password="+keyPassword)
	}
	return settings
}

// TestStores compares which key stores and trust stores Kafka's own class opens with those that Baton does.
func TestStores(t *testing.T) {
	tier.Need(t, tier.Release)
	m := newStoreMaker(t)
	valid, different, count := 0, 0, 150
	if tier.Soaking() {
		count = 2000
	}
	for range count {
		settings := m.store("keystore")
		if m.r.IntN(3) > 0 {
			settings = append(settings, m.store("truststore")...)
		}
		theirs := ask(t, m.java, "open %s", strings.Join(settings, " "))
		err := m.openWithBaton(settings)
		if theirs == "valid" {
			valid++
		}
		if (theirs == "valid") != (err == nil) {
			if different++; different <= 15 {
				t.Errorf("%s\nKafka: %s\nBaton: %v", strings.Join(settings, "\n"), theirs, err)
			}
		}
	}
	t.Logf("%d of %d are valid, %d differences", valid, count, different)
}

func (m *storeMaker) openWithBaton(settings []string) error {
	m.Helper()
	file := filepath.Join(m.dir, "baton.properties")
	text := slices.Concat([]string{"node.id=2000001", "zookeeper.connect=zk:2181", "listeners=SSL://kafka1:9290", "security.inter.broker.protocol=SSL"}, settings)
	must(m.T, os.WriteFile(file, []byte(strings.Join(text, "\n")), 0o600))
	c, _, err := config.Load(file, nil, nil)
	if err != nil {
		return err
	}
	_, err = secure.New([]config.ListenerSecurity{c.ListenerSecurity("SSL")}, zap.NewNop())
	return err
}
