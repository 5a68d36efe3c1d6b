package access

import (
	"regexp"
	"slices"
	"testing"

	"baton/internal/auth/kerberos"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

func BenchmarkACLOf(b *testing.B) {
	s := &Tree{ProtectACLs: true}
	path := "/brokers/topics/some-topic/partitions/17/state"
	buf := make([]byte, 0, 1000)
	b.ReportAllocs()
	for b.Loop() {
		op := s.OpCreate(path, nil, 0)
		buf = op.Request.Append(buf[:0])
	}
}

func TestRemediesNameTheKindOfIdentity(t *testing.T) {
	x509 := []jute.ACL{{Perms: jute.PermAll, Scheme: "x509", ID: "CN=kafka"}}
	withKerberos := &Tree{Login: &client.Login{Kerberos: new(kerberos.Client)}}
	if got := withKerberos.fixIdentity() + fixWithoutIdentity(x509); !regexp.MustCompile("principal.*the same subject").MatchString(got) {
		t.Error(got)
	}
	if got := DescribeIdentities(nil) + "; " + DescribeIdentities([]ClientIdentity{{"x509", "a"},
		{"digest", "b:hash"}}); got != "no identity; digest:b, x509:a" {
		t.Error(got)
	}
}

// Until the brokers are known to have the same login, only Baton's own znodes are open.
func TestACLsWhileTheLoginIsUnknown(t *testing.T) {
	s := &Tree{ProtectACLs: true}
	for path, want := range map[string][]jute.ACL{znode.PathBaton: OpenACL, znode.PathHold: OpenACL, "/batons": OwnersACL,
		znode.PathTokens + "/a": SecretACL} {
		if got := s.aclOf(path); !slices.Equal(got, want) {
			t.Errorf("%s gets %s", path, FormatACL(got))
		}
	}
}
