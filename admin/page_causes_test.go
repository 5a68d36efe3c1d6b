package admin

import (
	"bytes"
	"testing"
)

func TestThePageHasTheGroupsOfCauses(t *testing.T) {
	if !bytes.Contains(pageHTML, []byte(`const GROUP = { "kdc-offline": "control", `)) {
		t.Error("the table was not filled in")
	}
}
