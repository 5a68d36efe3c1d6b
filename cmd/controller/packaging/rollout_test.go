package packaging

// This file runs whole Batons with the manifest's settings, in fake time. It imitates Kubernetes' volumes, names, probes and rollouts.

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"baton/admin"
	"baton/config"
	"baton/controller/journal/entry"
	"baton/node"
	"baton/testbed/kit/batontest"
	"baton/testbed/kit/bubble"
	"baton/testbed/kit/testcluster"
	"baton/testbed/simbroker"
)

const (
	// cacheTime is how long a name may lead to its former address: CoreDNS keeps it for 30 s, and then Java.
	cacheTime = time.Minute
	// probePeriod is the default of periodSeconds.
	probePeriod = 10 * time.Second
)

// dns has the names of pods below their Service. Their short names are not in it.
type dns struct {
	mu      sync.Mutex
	records map[string]record
}

type record struct {
	address string
	since   time.Time
}

// resolving is the network of a host that uses the dns.
type resolving struct {
	simbroker.Network
	dns *dns
}

func (r resolving) Dial(ctx context.Context, addr string) (net.Conn, error) {
	host, port, _ := net.SplitHostPort(addr)
	r.dns.mu.Lock()
	found, ok := r.dns.records[host]
	r.dns.mu.Unlock()
	switch {
	case net.ParseIP(host) != nil:
		return r.Network.Dial(ctx, addr)
	case !ok:
		return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	case time.Since(found.since) < cacheTime: // nothing answers at the former address
		select {
		case <-ctx.Done():
		case <-time.After(10 * time.Second):
		}
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.ErrDeadlineExceeded}
	}
	return r.Network.Dial(ctx, net.JoinHostPort(found.address, port))
}

type imitation struct {
	*testing.T
	*manifest
	net     *simbroker.Memory
	dns     dns
	volumes string
	started int // pods
}

type pod struct {
	*batontest.Baton
	address string
	since   time.Time
	stop    func()
}

// start starts a pod with a new address, on the volume of its predecessor.
func (k *imitation) start(index int) *pod {
	k.started++
	p := &pod{address: fmt.Sprint("10.1.0.", k.started), since: time.Now()}
	if !k.service.PublishNotReadyAddresses {
		k.Fatal("the pod has no name until it is ready, so the caches of DNS would begin only then")
	}
	k.dns.mu.Lock()
	k.dns.records[podName(index)+"."+k.set.ServiceName+"."+namespace+".svc"] = record{p.address, p.since}
	k.dns.mu.Unlock()

	cfg, _, err := config.Load(write(k.T, filepath.Join(k.TempDir(), "baton.properties"), k.settings), nil, k.environment(k.T, index))
	must(k.T, err)
	volume := filepath.Join(k.volumes, podName(index))
	mountVolume(k.T, volume, os.Getegid())
	below, persistent := strings.CutPrefix(cfg.JournalDir, k.claimed(k.T))
	if !persistent {
		k.Fatalf("the journal %s is not on the persistent volume", cfg.JournalDir)
	}
	backups, persistent := strings.CutPrefix(cfg.BackupDir, k.claimed(k.T))
	if !persistent {
		k.Fatalf("backup.dir %q is not on the persistent volume", cfg.BackupDir)
	}
	cfg.JournalDir, cfg.BackupDir = volume+below, volume+backups
	network := resolving{k.net.Host(p.address), &k.dns}
	p.Baton = batontest.New(k, cfg, batontest.Options{Options: node.Options{Network: network}, JournalDir: cfg.JournalDir})
	p.ServedAt(cfg.AdminListener)
	l, err := network.Listen(cfg.AdminListener)
	must(k.T, err)

	server := &http.Server{Handler: admin.NewServer(p.Node, admin.Options{}).Handler()}
	go server.Serve(l)
	p.Start()
	p.stop = func() {
		defer server.Close()
		begun := time.Now()
		if err := p.Stop(); err != nil {
			k.Errorf("%s: %v", podName(index), err)
		}
		if time.Since(begun) > time.Duration(k.set.Template.Spec.Grace)*time.Second {
			k.Errorf("%s takes %v to stop, so the kubelet would kill it", podName(index), time.Since(begun))
		}
	}
	k.Cleanup(p.stop)
	return p
}

// awaitReady returns when a drain of the other pod's node would go on. Rollouts of older releases of Kubernetes wait no longer.
func (k *imitation) awaitReady(p *pod) {
	k.Helper()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
			return k.net.Host("kubelet").Dial(ctx, addr)
		}}}
	send := func(x probe) error { return x.send(client, p.address, k.port(x.Get.Port)) }
	time.Sleep(time.Until(p.since.Add(time.Duration(k.container.Readiness.Delay) * time.Second)))
	for err := send(k.container.Readiness); err != nil; err = send(k.container.Readiness) {
		if time.Sleep(probePeriod); time.Since(p.since) > 5*time.Minute {
			k.Fatal(err)
		}
	}
	must(k.T, send(k.container.Liveness))
}

func TestRollout(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		k := &imitation{T: t, manifest: readManifest(t), net: simbroker.NewMemory(), volumes: t.TempDir()}
		k.dns.records = map[string]record{"zookeeper": {address: "10.0.0.1"}}
		zk := testcluster.ZooKeeperInFakeTime(t, k.net, "10.0.0.1", "10.0.0.2")
		var brokers []*simbroker.Broker
		for id := int32(1); id <= 2; id++ {
			o := testcluster.OnHost(k.net, fmt.Sprint("10.0.2.", id), testcluster.Options(id, "10.0.0.1:2181", 18*time.Second))
			o.Network, o.ShutdownTries = resolving{o.Network, &k.dns}, 1
			brokers = append(brokers, testcluster.StartBroker(t, o))
		}
		testcluster.Put(t, zk, "/brokers/topics/orders", `{"version":2,"partitions":{"0":[1,2]}}`)
		pods := []*pod{k.start(0), k.start(1)}
		k.awaitReady(pods[0])
		k.awaitReady(pods[1])
		must(t, pods[0].Takeover(t.Context(), admin.Request{}, func(string) {}))
		time.Sleep(probePeriod)

		for _, index := range []int{1, 0, 1, 0} {
			other, name := pods[1-index], podName(1-index)
			pods[index].stop()
			pods[index] = k.start(index)
			time.Sleep(time.Second)
			st, err := other.Status(t.Context())
			if err != nil || st.Instance.Role != admin.RoleActive {
				t.Fatalf("%s is not active: %+v, %v", name, st.Instance, err)
			}
			if clean, err := brokers[0].Stop(t.Context()); !clean || err != nil {
				t.Fatalf("a broker does not reach %s for a controlled shutdown: %v", name, err)
			}
			must(t, brokers[0].Start(t.Context()))
			k.awaitReady(pods[index])

			// The new pod has an entry of the other one's term only if that writes its journal, and the new one can write a copy of it.
			copied, err := pods[index].History(t.Context(), entry.Filter{}, true)
			decided := func(e entry.Entry) bool { return e.Kind == entry.Decided && e.Epoch == st.Epoch }
			if err != nil || !slices.ContainsFunc(copied.Entries, decided) {
				t.Fatalf("%s has no decision of %s in controller epoch %d: %v", podName(index), name, st.Epoch, err)
			}
		}
	})
}
