package znode

import (
	"strings"
	"testing"
)

// Release 1.0.0 reads these keys.
func TestMemberAnnouncesItsFeatures(t *testing.T) {
	for _, key := range []string{`"answers":true`, `"requests":true`, `"crashes":true`} {
		if text := string(EncodeMember(Member{})); !strings.Contains(text, key) {
			t.Errorf("%s lacks %s", text, key)
		}
	}
}

// A member takes part even if its addresses for clients are absent or invalid.
func TestMemberListeners(t *testing.T) {
	m := Member{BatonInfo: BatonInfo{Name: "one", Version: "1"}, Mode: "standby", Listeners: "A://h:9290,B://[::1]:9291"}
	if back, err := DecodeMember(EncodeMember(m)); err != nil || back != m {
		t.Errorf("%+v, %v; want %+v", back, err, m)
	}
	m.Listeners = ""
	for _, key := range []string{"", `,"listeners":["A://h:9290"]`} {
		if back, err := DecodeMember([]byte(`{"name":"one","version":"1","mode":"standby","answers":true` + key + `}`)); err != nil || back != m {
			t.Errorf("with %q: %+v, %v; want %+v", key, back, err, m)
		}
	}
}

// A Baton without TLS writes no protocol, and that means http.
func TestMemberAdminProtocol(t *testing.T) {
	m := Member{BatonInfo: BatonInfo{Name: "one", Version: "1"}, Mode: "standby", Host: "h", PID: 3, Admin: "h:9190"}
	if text := string(EncodeMember(m)); strings.Contains(text, "adminProtocol") {
		t.Error(text)
	}
	for _, protocol := range []string{"", "https"} {
		m.AdminProtocol = protocol
		if back, err := DecodeMember(EncodeMember(m)); err != nil || back != m {
			t.Errorf("%+v, %v; want %+v", back, err, m)
		}
	}
	if back, err := DecodeMember([]byte(`{"name":"one","version":"1","mode":"standby","host":"h","pid":3,"admin":"h:9190"}`)); err != nil ||
		back.AdminProtocol != "" {
		t.Errorf("%+v, %v", back, err)
	}
}
