package znode

import (
	"encoding/json"
	"fmt"

	"baton/internal/plaintext"
)

// featureJSON is /feature as brokers from 2.7 read it.
type featureJSON struct {
	Version  int32    `json:"version"`
	Status   int32    `json:"status"` // 1: enabled
	Features struct{} `json:"features"`
}

// FeaturesCurrent reports whether /feature is enabled, and of the version or higher.
func FeaturesCurrent(data []byte, version int32) (bool, error) {
	d := versioned(data, 1, 2)
	found, status := d.number("version"), d.number("status")
	d.expect(status == 0 || status == 1, "status 0 or 1, found %d", status)
	features := optional[Object](d, "features", kindObject, nil)
	d.expect(len(features) == 0, "no features, as brokers that use ZooKeeper support none, found %s", Excerpt(data))
	return decoded(d, status == 1 && found >= version)
}

// EncodeFeatures returns an enabled /feature without features.
func EncodeFeatures(version int32) []byte { return MustJSON(featureJSON{Version: version, Status: 1}) }

func DecodeClusterID(data []byte) (string, error) {
	var v struct {
		ID string `json:"id"`
	}
	if err := json.Unmarshal(plaintext.Bytes(data), &v); err != nil || v.ID == "" {
		return "", fmt.Errorf("%s: expected JSON with a string \"id\", found %s", PathClusterID, Excerpt(data))
	}
	return v.ID, nil
}

// DecodeToken returns when a token expires, in milliseconds since 1970.
func DecodeToken(data []byte) (until int64, err error) {
	d := versioned(data, 1, 3)
	until, err = decoded(d, min(required[int64](d, "maxTimestamp", kindLong), required[int64](d, "expiryTimestamp", kindLong)))
	return until, WithoutContent(err)
}
