package verdict

import (
	"strings"
	"testing"
)

func TestLargestLossesComeFirst(t *testing.T) {
	f := shop()
	f.Losses = []Loss{{Topic: "z", Records: 200}, {Topic: "b", Records: 13}, {Topic: "b"}}
	for n := range int32(6) {
		f.Losses = append(f.Losses, Loss{Topic: "a", Partition: n})
	}
	c := Judge(f, 0).Causes[0]
	if c.Title != "2 partitions have lost at least 213 records, and 6 others may have lost some" || c.Examples[0] != "z-0" ||
		!strings.HasPrefix(c.Details[0], "z-0 has lost at least 200") {
		t.Errorf("got %+v", c)
	}
	f.Losses = []Loss{{Topic: "__consumer_offsets", Records: 2}, {Topic: "a"}}
	if title := Judge(f, 0).Causes[0].Title; !strings.HasPrefix(title, "__consumer_offsets-0 has lost") {
		t.Error(title)
	}
}
