package kafka

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"baton/testbed/kit/tier"
)

// Host is where a process runs. The zero value is the host of the test, on its loopback address.
type Host struct {
	address string
	enter   []string // the beginning of a command that is to run there
}

// Addr returns the address of a port of the host.
func (h Host) Addr(port int) string {
	return net.JoinHostPort(cmp.Or(h.address, "127.0.0.1"), strconv.Itoa(port))
}

// Command returns the command that runs argv on the host.
func (h Host) Command(argv ...string) []string {
	return append(h.enter[:len(h.enter):len(h.enter)], argv...)
}

// Network connects hosts in network namespaces of their own. Its rules are nftables' and can block or refuse what one host sends another.
type Network struct {
	env   Env
	hosts int
}

// TestAddress is the address of the test's own host in a Network.
const TestAddress = "10.213.0.254"

const ownNetwork = "BATON_OWN_NETWORK"

// InOwnNetwork runs the test again, in another process and in a network namespace without a connection to this machine's network, and returns
// nil here. There it returns the network. Before that, prepare does what needs the machine's network, such as downloads. The test is skipped where
// namespaces cannot be made. The kernel removes them with their last process.
func InOwnNetwork(t *testing.T, prepare func(context.Context) error) *Network {
	t.Helper()
	tier.Need(t, tier.CI)
	if os.Getenv(ownNetwork) == t.Name() {
		n, err := NewNetwork(t)
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	if runtime.GOOS != "linux" || os.Geteuid() != 0 {
		tier.Unable(t, "only root on Linux can make network namespaces")
	}
	for _, tool := range []string{"ip", "nft", "nsenter", "unshare"} {
		if _, err := exec.LookPath(tool); err != nil {
			tier.Unable(t, "%s is not installed: run apt-get install iproute2 nftables util-linux", tool)
		}
	}
	if out, err := exec.Command("unshare", "--net", "nft", "list", "ruleset").CombinedOutput(); err != nil {
		tier.Unable(t, "this process cannot make network namespaces with a firewall: %v: %s", err, out)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	if err := prepare(ctx); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("unshare", "--net", os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v", "-test.count=1", "-test.timeout=1h")
	cmd.Env = append(os.Environ(), ownNetwork+"="+t.Name())
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	c, err := launch(cmd)
	if err != nil {
		t.Fatal(err)
	}
	<-c.exited
	t.Logf("in a network namespace:\n%s", out.Bytes())
	switch {
	case c.err != nil:
		t.Errorf("the test in its network namespace: %v", c.err)
	case strings.Contains(out.String(), "--- SKIP"):
		tier.Unable(t, "see above")
	}
	return nil
}

// NewNetwork makes a network for a process that has a network namespace of its own.
func NewNetwork(env Env) (*Network, error) {
	return &Network{env: env}, errors.Join(
		run("ip", "link", "set", "lo", "up"), run("ip", "link", "add", "baton0", "type", "bridge"),
		run("ip", "address", "add", TestAddress+"/24", "dev", "baton0"), run("ip", "link", "set", "baton0", "up"))
}

func run(argv ...string) error {
	out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(argv, " "), err, bytes.TrimSpace(out))
	}
	return nil
}

func hostAddress(n int) string { return "10.213.0." + strconv.Itoa(n) }

// certifiedHosts returns the addresses of the first hosts of a Network, if this process has one. Each certificate is valid for them.
func certifiedHosts() (addresses []string) {
	for n := 1; n <= 8 && os.Getenv(ownNetwork) != ""; n++ {
		addresses = append(addresses, hostAddress(n))
	}
	return addresses
}

// AddHost makes a host that lives until the end of the test.
func (n *Network) AddHost() (Host, error) {
	n.hosts++
	name := "host" + strconv.Itoa(n.hosts)
	holder, err := StartProcess(n.env, name, filepath.Join(n.env.TempDir(), name+".log"), "unshare", "--net", "sleep", "infinity")
	if err != nil {
		return Host{}, err
	}
	own, err := os.Readlink("/proc/self/ns/net")
	if err != nil {
		return Host{}, err
	}
	pid := strconv.Itoa(holder.PID())
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	err = Eventually(ctx, "the network namespace of "+name, func(context.Context) (bool, error) {
		ns, err := os.Readlink("/proc/" + pid + "/ns/net")
		return err == nil && ns != own, err
	})
	if err != nil {
		return Host{}, err
	}
	h := Host{address: hostAddress(n.hosts), enter: []string{"nsenter", "--target", pid, "--net"}}
	for _, argv := range [][]string{
		{"ip", "link", "add", name, "type", "veth", "peer", "name", "eth0", "netns", pid},
		{"ip", "link", "set", name, "master", "baton0", "up"},
		h.Command("ip", "link", "set", "lo", "up"),
		h.Command("ip", "address", "add", h.address+"/24", "dev", "eth0"),
		h.Command("ip", "link", "set", "eth0", "up"),
		h.Command("nft", "add table inet baton; add chain inet baton in { type filter hook input priority 0; }"),
	} {
		if err := run(argv...); err != nil {
			return Host{}, err
		}
	}
	return h, nil
}

// Drop has a host drop all packets that it gets from others, as a network that is cut does.
func (n *Network) Drop(at Host, from ...Host) error { return n.rule(at, "drop", from) }

// Refuse has a host answer each packet of a connection from others with a reset, as a firewall that rejects them, or the kernel where no
// process listens.
func (n *Network) Refuse(at Host, from ...Host) error {
	return n.rule(at, "meta l4proto tcp reject with tcp reset", from)
}

func (n *Network) rule(at Host, verdict string, from []Host) error {
	for _, h := range from {
		if err := run(at.Command("nft", "add rule inet baton in ip saddr "+h.address+" "+verdict)...); err != nil {
			return err
		}
	}
	return nil
}

// Vanish makes a host behave like a pod or a virtual machine that is removed. end ends its process, which closes the connections. Then nothing
// answers. New connections are dropped first, so that none is refused in between.
func (n *Network) Vanish(at Host, end func() error) error {
	if err := run(at.Command("nft", "add rule inet baton in tcp flags & (syn | ack) == syn drop")...); err != nil {
		return err
	}
	return errors.Join(end(), run(at.Command("nft", "add rule inet baton in drop")...))
}

// Restore ends what Drop, Refuse and Vanish have begun at a host.
func (n *Network) Restore(at Host) error {
	return run(at.Command("nft", "flush chain inet baton in")...)
}
