package main

import (
	"errors"
	"fmt"
	"slices"

	"baton/internal/jsontext"
	"baton/internal/plaintext"
	"baton/partition"
)

// readElections reads the JSON file of kafka-leader-election. It rejects a file without partitions.
func readElections(path string, warn func(prefix, text string)) ([]partition.ID, error) {
	data, err := readFileWith(readText, path, maxKafkaFile)
	if err != nil {
		return nil, fmt.Errorf("--path-to-json-file: %w", err)
	}
	return parseElections(path, data, warn)
}

func parseElections(path string, data []byte, warn func(prefix, text string)) ([]partition.ID, error) {
	var doc struct {
		Partitions []struct {
			Topic     string `json:"topic"`
			Partition *int32 `json:"partition"`
		} `json:"partitions"`
	}
	data, err := plaintext.File(path, data)
	if err != nil {
		return nil, err
	}
	err = jsontext.Unmarshal(data, &doc)
	if e, ok := errors.AsType[*jsontext.Error](err); ok && e.Several {
		warn(fmt.Sprintf("%s: %v: ", path, e.Position),
			"the file has more than one JSON document; only the first counts, as for kafka-leader-election")
		data = data[:e.End]
		err = jsontext.Unmarshal(data, &doc)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	var ids []partition.ID
	seen := map[partition.ID]bool{}
	for i, p := range doc.Partitions {
		if p.Topic == "" || p.Partition == nil || *p.Partition < 0 {
			return nil, fmt.Errorf(`%s: %v: expected a "topic", and a "partition" of 0 or more`, path, jsontext.Item(data, "partitions", i))
		}
		id := partition.ID{Topic: p.Topic, Number: *p.Partition}
		if seen[id] {
			return nil, fmt.Errorf("%s: %v: duplicate partition %s", path, jsontext.Item(data, "partitions", i), printable(id.String()))
		}
		ids, seen[id] = append(ids, id), true
	}
	if len(ids) == 0 {
		return nil, fmt.Errorf(`%s: expected at least one partition, as in {"partitions":[{"topic":"orders","partition":0}]}`, path)
	}
	slices.SortFunc(ids, partition.Compare)
	return ids, nil
}
