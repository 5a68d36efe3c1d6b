package conformance

import "fmt"

// difference is an answer of simbroker that differs from that of the real broker, and stays so.
type difference struct {
	reason  string
	answers map[string]string // of simbroker, by script and step
}

// differences lists all that the scripts find. The documentation of package simbroker lists what they do not reach.
func differences(rel release) []difference {
	highest := map[string][3]int{"2.4.1": {8, 11, 5}, "2.8.2": {9, 12, 6}, "3.3.2": {9, 13, 7}, "3.9.1": {11, 17, 9}}[rel.name]
	return []difference{
		{
			"The oldest versions use message formats or offset lists of Kafka 0.10 and before, which Baton and its tests never send.",
			map[string]string{
				"ApiVersions: versions of Produce":     fmt.Sprint("v3-", highest[0]),
				"ApiVersions: versions of Fetch":       fmt.Sprint("v4-", highest[1]),
				"ApiVersions: versions of ListOffsets": fmt.Sprint("v1-", highest[2]),
			},
		},
		{
			"These versions of Kafka 0.10 have no listener names. A real broker with named listeners fails, but Baton never sends them.",
			map[string]string{"old versions: UpdateMetadata, v1": "ok", "old versions: UpdateMetadata, v2": "ok"},
		},
	}
}
