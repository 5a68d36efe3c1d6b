package zkstore

import (
	"strings"
	"testing"
)

// Release 0.6.0 writes no addresses for clients, and ignores their key. A member takes part even if that key is invalid.
func TestMemberListeners(t *testing.T) {
	m := Member{BatonInfo: BatonInfo{Name: "one", Version: "1"}, Mode: "standby", Answers: true, Listeners: "A://h:9290,B://[::1]:9291"}
	if back, err := decodeMember(encodeMember(m)); err != nil || back != m {
		t.Errorf("%+v, %v; want %+v", back, err, m)
	}
	m.Listeners = ""
	for _, key := range []string{"", `,"listeners":["A://h:9290"]`} {
		if back, err := decodeMember([]byte(`{"name":"one","version":"1","mode":"standby","answers":true` + key + `}`)); err != nil || back != m {
			t.Errorf("with %q: %+v, %v; want %+v", key, back, err, m)
		}
	}
}

// A Baton without TLS writes what older releases write, and their znodes mean http.
func TestMemberAdminProtocol(t *testing.T) {
	m := Member{BatonInfo: BatonInfo{Name: "one", Version: "1"}, Mode: "standby", Host: "h", PID: 3, Admin: "h:9190", Answers: true}
	if text := string(encodeMember(m)); strings.Contains(text, "adminProtocol") {
		t.Error(text)
	}
	for _, protocol := range []string{"", "https"} {
		m.AdminProtocol = protocol
		if back, err := decodeMember(encodeMember(m)); err != nil || back != m {
			t.Errorf("%+v, %v; want %+v", back, err, m)
		}
	}
	if back, err := decodeMember([]byte(`{"name":"one","version":"1","mode":"standby","host":"h","pid":3,"admin":"h:9190"}`)); err != nil || back.AdminProtocol != "" {
		t.Errorf("%+v, %v", back, err)
	}
}
