package libraries

import (
	"strings"
	"testing"
	"time"

	"baton/docs"
)

func TestADuplicateDoesNotHideALostRecord(t *testing.T) {
	a := parse("EVENT read 1 70 \na log line\nEVENT read 0 5 \nEVENT read 1 9 \nEVENT write 2 90 \nEVENT read 3 5 \nEVENT read 2 5")
	if n, wait := a.ReadWithoutGap(), a.Of(Read).LongestWait(); n != 2 || wait != 70*time.Millisecond {
		t.Errorf("%d records with a wait of %v, want 2 and 70ms", n, wait)
	}
}

func TestTheManualNamesTheTestedVersions(t *testing.T) {
	for _, l := range All {
		if !strings.Contains(docs.Text("compatibility.md"), l.String()) {
			t.Errorf("docs/compatibility.md does not name %v", l)
		}
	}
}
