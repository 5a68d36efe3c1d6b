package simbroker

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/go-zookeeper/zk"

	"baton/kafka/sasl"
)

// Znode is a persistent znode with its data.
type Znode struct{ Path, Data string }

// CreateZnodes creates znodes and their missing parents, as administrators do with the option --zookeeper of kafka-configs and kafka-acls.
// Brokers need their SCRAM users before they start.
func CreateZnodes(ctx context.Context, z ZooKeeper, znodes ...Znode) error {
	o := Options{ZooKeeper: z}
	o.complete()
	p := newProcess(o)
	defer p.kill()
	if err := p.openZooKeeper(); err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, p.closeZooKeeper)
	defer stop()
	for _, n := range znodes {
		if err := p.zk.ensure(p.zk.path(n.Path), []byte(n.Data)); err != nil {
			return fmt.Errorf("create %s: %w", n.Path, errors.Join(err, ctx.Err()))
		}
	}
	return nil
}

// ScramUser returns the znode of a user who can log in with a SCRAM mechanism.
func ScramUser(mechanism, user, password string) (Znode, error) {
	text, err := sasl.NewScram(mechanism, password, fmt.Appendf(nil, "salt of %s", user), 4096)
	return Znode{userPath(user), fmt.Sprintf(`{"version":1,"config":{%q:%q}}`, mechanism, text)}, err
}

func userPath(user string) string {
	return "/config/users/" + strings.NewReplacer("+", "%20", "*", "%2A").Replace(url.QueryEscape(user))
}

// acl returns the ACL of a new znode. With a login, it is that of brokers with zookeeper.set.acl=true.
func (s *session) acl(path string) []zk.ACL {
	o := &s.p.opts.ZooKeeper
	path = strings.TrimPrefix(path, o.Chroot)
	if o.User == "" || path == "/consumers" {
		return zk.WorldACL(zk.PermAll)
	}
	acl := zk.AuthACL(zk.PermAll)
	for _, secret := range []string{"/config/users", "/config/brokers", "/delegation_token/tokens"} {
		if strings.HasPrefix(path, secret) {
			return acl
		}
	}
	return append(acl, zk.WorldACL(zk.PermRead)...)
}
