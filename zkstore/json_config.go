package zkstore

import (
	"math"
	"strconv"
	"strings"

	"baton/controller/api"
)

// encodeConfig encodes the content of a znode below /config.
func encodeConfig(config object) []byte {
	return mustJSON(struct {
		Version int    `json:"version"`
		Config  object `json:"config"`
	}{1, config})
}

func encodeTopicConfig(configs []api.TopicConfig) []byte {
	config := object{}
	for _, c := range configs {
		if c.Value != nil {
			config[c.Name] = mustJSON(*c.Value)
		}
	}
	return encodeConfig(config)
}

// decodeConfig returns the settings of a znode below /config. No content means no settings. Errors have none of them, because they may be
// credentials.
func decodeConfig(data []byte) (object, error) {
	if len(data) == 0 {
		return nil, nil
	}
	d := versioned(data, 1, 1)
	config, err := decoded(d, required[object](d, "config", kindObject))
	return config, withoutContent(err)
}

// decodeSetting finds a setting in a configuration; nil if it is not set. parse returns false for a text that is not of the kind.
func decodeSetting[T any](data []byte, key, kind string, parse func(text string) (T, bool)) (*T, error) {
	config, err := decodeConfig(data)
	d := &decoder{config, err}
	text, ok := field[string](d, key, kindString)
	if !ok {
		return nil, d.err
	}
	v, ok := parse(strings.TrimSpace(text))
	if !ok {
		d.mismatch(key+" to be "+kind, excerpt([]byte(text)))
	}
	return decoded(d, &v)
}

func decodeUnclean(data []byte) (*bool, error) {
	return decodeSetting(data, "unclean.leader.election.enable", "true or false", func(text string) (enabled, ok bool) {
		text = strings.ToLower(text)
		return text == "true", text == "true" || text == "false"
	})
}

func decodeMinISR(data []byte) (*int32, error) {
	return decodeSetting(data, "min.insync.replicas", "a number from 1", func(text string) (int32, bool) {
		n, err := strconv.ParseInt(text, 10, 32)
		return int32(n), err == nil && n >= 1
	})
}

func decodeQuota(data []byte) quotaRead {
	rate, err := decodeSetting(data, "controller_mutation_rate", "a number", func(text string) (float64, bool) {
		rate, err := strconv.ParseFloat(text, 64)
		return rate, err == nil && !math.IsNaN(rate) && !math.IsInf(rate, 0)
	})
	if rate == nil {
		return quotaRead{bad: errorText(err)}
	}
	return quotaRead{limited: true, rate: *rate}
}
