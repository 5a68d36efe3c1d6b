package zkstore

import (
	"context"
	"encoding/json"
	"maps"

	"baton/zkstore/internal/client"
)

// WatchBrokerConfigs calls callback with the dynamic settings of brokers, at once and after each change, until the session or ctx ends.
// The map has the id of a broker or <default>, and a text that changes with the settings that keep selects. A znode that is unreadable or
// has none of them is left out.
func (s *Session) WatchBrokerConfigs(ctx context.Context, keep func(key string) bool, callback func(map[string]string)) error {
	wake, cancel := s.conn.WakeOn(pathBrokerConfigs, true)
	defer cancel()
	return s.conn.WatchLoop(ctx, wake, 0, func(bool) error {
		names, err := s.conn.WatchList(ctx, pathBrokerConfigs)
		if err != nil && !isHidden(err) {
			return err
		}
		all := map[string]string{}
		for _, name := range names {
			n, err := s.conn.WatchExisting(ctx, pathBrokerConfigs+"/"+name)
			if err != nil && !isHidden(err) {
				return err
			}
			config, _ := decodeConfig(n.Data) // brokers ignore an invalid one
			if maps.DeleteFunc(config, func(key string, _ json.RawMessage) bool { return !keep(key) }); len(config) > 0 {
				all[name] = string(encodeConfig(config))
			}
		}
		callback(all)
		return nil
	})
}

func isHidden(err error) bool {
	class := client.Classify(err)
	return class == client.NoNode || class == client.Refused
}
