package zkstore

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/kdctest"
	"baton/testbed/kit/localkdc"
	"baton/testbed/kit/tier"
	"baton/zkstore/internal/access"
)

// Real servers give a principal one of the identities that `baton check` expects, and those without Kerberos cause clear errors.
func TestKerberosAtZooKeeper(t *testing.T) {
	tier.Need(t, tier.Release)
	kafka.RequireSmallJava(t)
	for name, c := range map[string]struct {
		server kafka.ZooKeeperOptions
		want   string
	}{
		"whole principal":  {kafka.ZooKeeperOptions{KeepHost: true, KeepRealm: true}, "sasl:kafka/h@EXAMPLE.TEST"},
		"without host":     {kafka.ZooKeeperOptions{KeepRealm: true}, "sasl:kafka@EXAMPLE.TEST"},
		"without realm":    {kafka.ZooKeeperOptions{KeepHost: true}, "sasl:kafka/h"},
		"without both":     {kafka.ZooKeeperOptions{}, "sasl:kafka"},
		"ZooKeeper 3.5.9":  {kafka.ZooKeeperOptions{Version: "2.8.2"}, "sasl:kafka"},
		"no JAAS file":     {want: "the server does not support logins"},
		"only a password":  {want: "the server has no Kerberos, but passwords"},
		"another host key": {want: "the server rejected the Kerberos ticket"},
	} {
		t.Run(name, func(t *testing.T) {
			kdc := kdctest.Start(t, localkdc.Options{})
			client := kerberosSettings(t, kdc, "kafka/h")
			switch client.ByAddress = true; name {
			case "no JAAS file", "only a password":
				kdc.Keytab("zookeeper/" + localkdc.LoopbackHost())
				c.server.Password = name == "only a password"
			case "another host key":
				client.Server = kerberosSettings(t, kdc, "zookeeper/other").Principal
				fallthrough
			default:
				c.server.KDC = kdc.KDC
			}
			z, err := kafka.StartZooKeeper(t.Context(), t, c.server)
			if err != nil {
				t.Fatal(err)
			}
			s, err := Connect(t.Context(), Config{Servers: z.Addrs(), ConnectTimeout: time.Minute, Login: kerberosLogin(client), ProtectACLs: true})
			if !strings.HasPrefix(c.want, "sasl:") {
				if !strings.Contains(fmt.Sprint(err), c.want) {
					t.Errorf("got %v, want %s", err, c.want)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			expected := s.tree.OwnIdentities()
			if err := s.tree.EnsurePaths(t.Context()); err != nil {
				t.Fatal(err)
			}
			if got := s.tree.OwnIdentities(); access.DescribeIdentities(got) != c.want || !slices.Contains(expected, got[0]) {
				t.Errorf("got %s, want %s, which has to be among %s", access.DescribeIdentities(got), c.want, access.DescribeIdentities(expected))
			}
		})
	}
}
