package operate

import (
	"fmt"
	"strings"
	"testing"

	"baton/admin"
)

func TestAPanicIsNotRecordedAsDone(t *testing.T) {
	var recorded error
	defer func() {
		if fault := recover(); fault != "broken" || !strings.HasSuffix(fmt.Sprint(recorded), "the result is unknown: broken") {
			t.Errorf("panic %v, recorded as %v", fault, recorded)
		}
	}()
	_ = func() (err error) {
		defer recordResult(&err, func() { recorded = err })
		panic("broken")
	}()
}

func TestReloadWithoutAFileIsRefused(t *testing.T) {
	if _, _, err := new(Commands).Reload(admin.Request{}); admin.KindOf(err) != admin.KindRefused {
		t.Errorf("got %v", err)
	}
}
