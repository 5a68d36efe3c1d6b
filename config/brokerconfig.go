package config

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

// brokerConfigKey names a broker's own file. Its settings apply unless Baton's file or --set has them, so that Baton's file can be short, and follows
// the broker's changes.
const brokerConfigKey = "broker.config"

// readBrokerConfig reads the file that broker.config names, if the settings of Baton's own file or --set have this key. It runs before both are
// applied.
func (l *loader) readBrokerConfig(own []Property, sets []string) error {
	path, where := "", ""
	for _, p := range own {
		if p.Key == brokerConfigKey {
			path, where = trim(p.Value), fmt.Sprintf("%s:%d", l.name, p.Line)
		}
	}
	for _, s := range sets {
		if key, value, ok := strings.Cut(s, "="); ok && trim(key) == brokerConfigKey {
			path, where = trim(value), "--set"
		}
	}
	if path == "" {
		return nil
	}
	expected := func(what string, cause error) error {
		return &KeyError{Where: where, Key: brokerConfigKey, Value: path, Expected: "a broker's server.properties: " + what, cause: cause}
	}
	if !l.env.providers {
		return expected("other files are read only if the configuration is read from a file", nil)
	}
	f, err := os.Open(path)
	if err != nil {
		if failed := (*os.PathError)(nil); errors.As(err, &failed) {
			err = failed.Err
		}
		if hint := misreadHint(brokerConfigKey, path); hint != "" && where != "--set" {
			return expected(fmt.Sprintf("%v, %s", err, hint), err)
		}
		return expected(err.Error(), err)
	}
	defer f.Close() //nolint:errcheck // opened for reading
	props, err := ParseProperties(f, path)
	if err != nil {
		return err
	}
	for _, p := range props {
		if p.Key != brokerConfigKey {
			l.put(p.Key, given{value: p.Value, origin: OriginFile, brokers: true, where: fmt.Sprintf("%s:%d", path, p.Line)})
		}
	}
	l.brokersPath, l.brokersExposed = path, readableByAll(f)
	if id, ok := l.raw["node.id"]; ok { // since Kafka 2.8, another name of broker.id
		if _, ok := l.raw["broker.id"]; !ok {
			l.put("broker.id", id)
		}
		delete(l.raw, "node.id")
	}
	return nil
}

// ofBroker reports whether a setting is from a broker's own file.
func (l *loader) ofBroker(g given) bool {
	return g.brokers || l.brokersFile && l.brokersPath == "" && g.origin == OriginFile
}
