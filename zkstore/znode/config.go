package znode

import (
	"fmt"
	"math"
	"net/url"
	"strconv"
	"strings"

	"baton/cluster/quota"
	"baton/controller/api"
)

// EncodeConfig encodes the content of a znode below /config.
func EncodeConfig(config Object) []byte {
	return MustJSON(struct {
		Version int    `json:"version"`
		Config  Object `json:"config"`
	}{1, config})
}

func EncodeTopicConfig(configs []api.TopicConfig) []byte {
	config := Object{}
	for _, c := range configs {
		if c.Value != nil {
			config[c.Name] = MustJSON(*c.Value)
		}
	}
	return EncodeConfig(config)
}

// DecodeConfig returns the settings of a znode below /config. No content means no settings. Errors have none of them, because they may be
// credentials.
func DecodeConfig(data []byte) (Object, error) {
	if len(data) == 0 {
		return nil, nil
	}
	d := versioned(data, 1, 1)
	config, err := decoded(d, required[Object](d, "config", kindObject))
	return config, WithoutContent(err)
}

// DecodeSetting finds a setting in a configuration; nil if it is not set. parse returns false for a text that is not of the kind.
func DecodeSetting[T any](data []byte, key, kind string, parse func(text string) (T, bool)) (*T, error) {
	config, err := DecodeConfig(data)
	d := &decoder{config, err}
	text, ok := field[string](d, key, kindString)
	if !ok {
		return nil, d.err
	}
	v, ok := parse(strings.TrimSpace(text))
	if !ok {
		d.mismatch(key+" to be "+kind, Excerpt([]byte(text)))
	}
	return decoded(d, &v)
}

func DecodeUnclean(data []byte) (*bool, error) {
	return DecodeSetting(data, "unclean.leader.election.enable", "true or false", func(text string) (enabled, ok bool) {
		text = strings.ToLower(text)
		return text == "true", text == "true" || text == "false"
	})
}

func DecodeMinISR(data []byte) (*int32, error) {
	return DecodeSetting(data, "min.insync.replicas", "a number from 1", func(text string) (int32, bool) {
		n, err := strconv.ParseInt(text, 10, 32)
		return int32(n), err == nil && n >= 1
	})
}

// DecodeMutationRate returns the controller_mutation_rate of a configuration, nil if it is not set.
func DecodeMutationRate(data []byte) (*float64, error) {
	return DecodeSetting(data, "controller_mutation_rate", "a number", func(text string) (float64, bool) {
		rate, err := strconv.ParseFloat(text, 64)
		return rate, err == nil && !math.IsNaN(rate) && !math.IsInf(rate, 0)
	})
}

// Text returns a setting of a configuration, "" if it is not set. The error has the content, which may be a credential.
func (o Object) Text(key string) (string, error) {
	d := &decoder{Object: o}
	text := optional(d, key, kindString, "")
	return text, d.err
}

// EncodeConfigChange returns the content of a notification below /config/changes.
func EncodeConfigChange(entity string) []byte {
	return MustJSON(struct {
		Version int    `json:"version"`
		Path    string `json:"entity_path"`
	}{2, entity})
}

func DecodeConsumerRate(data []byte) (*float64, error) {
	return DecodeSetting(data, "consumer_byte_rate", "a number", func(text string) (float64, bool) {
		rate, err := strconv.ParseFloat(text, 64)
		return rate, err == nil
	})
}

// DecodeAllSettings returns nil for an invalid configuration.
func DecodeAllSettings(data []byte) map[string]string {
	config, err := DecodeConfig(data)
	d, all := &decoder{config, err}, map[string]string{}
	for key := range config {
		all[key], _ = field[string](d, key, kindString) // d has the error
	}
	if d.err != nil {
		return nil
	}
	return all
}

// QuotaEntity parses a znode's path: users/U, users/U/clients/C or clients/C below /config. Names are URL-encoded, except <default>.
func QuotaEntity(path string) (e quota.Entity, err error) {
	parts := strings.Split(strings.TrimPrefix(path, PathConfig+"/"), "/")
	scope := func(name string) (s quota.Scope) {
		if name == "<default>" {
			return quota.Scope{Kind: quota.Default}
		}
		text, e := url.QueryUnescape(name)
		if e != nil || text == "" {
			err = fmt.Errorf("expected a URL-encoded name, found %s", Excerpt([]byte(name)))
		}
		return quota.NamedScope(text)
	}
	switch {
	case len(parts) == 2 && parts[0] == "users":
		e.User = scope(parts[1])
	case len(parts) == 2 && parts[0] == "clients":
		e.Client = scope(parts[1])
	case len(parts) == 4 && parts[0] == "users" && parts[2] == "clients":
		e.User, e.Client = scope(parts[1]), scope(parts[3])
	default:
		err = fmt.Errorf("expected users/U, users/U/clients/C or clients/C below %s, found %s", PathConfig, Excerpt([]byte(path)))
	}
	return e, err
}

// DecodeConfigChange returns the changed entity as a path below /config. Brokers and tools before 0.10.1 write version 1.
func DecodeConfigChange(data []byte) (string, error) {
	d := newDecoder(data)
	version := d.number("version")
	d.expect(version == 1 || version == 2, "version 1 or 2, found %d", version)
	if version == 1 {
		return decoded(d, d.text("entity_type")+"/"+d.text("entity_name"))
	}
	return decoded(d, d.text("entity_path"))
}
