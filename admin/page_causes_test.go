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

func TestThePageIsSmall(t *testing.T) {
	if len(zippedPage()) > 25_000 {
		t.Errorf("the page has %d bytes", len(zippedPage()))
	}
	t.Log(len(zippedPage()))
}
