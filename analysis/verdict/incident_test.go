package verdict

import (
	"slices"
	"testing"
	"time"

	"baton/partition/loss"
)

// incident returns the possible losses of the first partitions of a topic, whose elections are one millisecond apart.
func incident(topic string, partitions int32, e loss.Election) (losses []Loss) {
	begun := time.Date(2026, 12, 25, 2, 31, 2, 0, time.UTC)
	for n := range partitions {
		losses = append(losses, Loss{Topic: topic, Partition: n, When: begun.Add(time.Duration(n) * time.Millisecond), Election: &e})
	}
	return losses
}

func TestIncidentIsOneLine(t *testing.T) {
	const (
		line = "t-0 and 2,999 other partitions may have lost records at 2026-12-25 02:31:02Z: " +
			"their leaders were elected without the logs of broker 3."
		ends = "No log shows a loss. This ends by itself if broker 3 returns while Baton is the controller, and the leaders have all records. " +
			"A replica that returns deletes the records that its leader lacks."
		more = "There were more losses than this list has room for: `baton history` has them."

		start   = "Start broker 3 if you can, but copy its logs first. Otherwise tell the owners of the data, then confirm the possible loss"
		confirm = "Tell the owners of the data, then confirm the loss"
	)
	awaited := incident("t", 3000, loss.Election{Uncompared: []int32{3}})
	proven := Loss{Topic: "u", When: awaited[0].When, Records: 7, Exact: true}
	for name, c := range map[string]struct {
		losses      []Loss
		more        bool
		title, step string
		details     []string
	}{
		"the broker is offline": {awaited, false, "3,000 partitions may have lost records", start, []string{line, ends}},
		"some are not listed":   {awaited, true, "3,000 partitions may have lost records", start, []string{line, ends, more}},
		"a repair has replaced its replicas": {incident("t", 3000, loss.Election{Unmeasured: []int32{3}}), false,
			"3,000 partitions may have lost records", confirm, []string{line}},
		"a proven loss comes first": {append(slices.Clone(awaited), proven), false,
			"u-0 has lost at least 7 records, and 3,000 others may have lost some", confirm,
			[]string{"u-0 has lost 7 records at 2026-12-25 02:31:02Z: the replica that became the leader did not have them.", line}},
		"other brokers have a line of their own": {append(incident("u", 2, loss.Election{Unmeasured: []int32{2, 1}}), awaited...), false,
			"3,002 partitions may have lost records", confirm, []string{line, "u-0 and 1 other partition may have lost records at " +
				"2026-12-25 02:31:02Z: their leaders were elected without the logs of brokers 1 and 2."}},
	} {
		t.Run(name, func(t *testing.T) {
			f := shop()
			f.Losses, f.MoreLosses = c.losses, c.more
			causes := Judge(f, 10).Causes
			if len(causes) != 1 {
				t.Fatalf("%d causes", len(causes))
			}
			got := causes[0]
			if got.Title != c.title || got.Steps[0].Do != c.step || !slices.Equal(got.Details, c.details) {
				t.Errorf("got %q, %q, %q\nwant %q, %q, %q", got.Title, got.Steps[0].Do, got.Details, c.title, c.step, c.details)
			}
			if got.Steps[0].Command != "baton confirm-loss --all" || len(got.Examples) > maxExamples+1 {
				t.Errorf("the command is %q, with %d examples", got.Steps[0].Command, len(got.Examples))
			}
		})
	}
}
