package page

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"github.com/go-zookeeper/zk"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/simbroker"
)

// cli repeats a command to a Baton until it has an exit code and prints some texts.
func (s *site) cli(baton, code int, command string, texts ...string) (out string) {
	s.Helper()
	binary, err := batonproc.Build(s.Context())
	must(s.TB, err)
	eventually(s.TB, "result of "+command, func() error {
		r, err := batonproc.Run(s.Context(), binary, append(strings.Fields(command), "--socket", s.sockets[baton])...)
		if out = r.Stderr + r.Stdout; err != nil || r.ExitCode != code {
			return fmt.Errorf("exit code %d, %w:\n%s", r.ExitCode, err, out)
		}
		return contains(out, texts)
	})
	return out
}

// says waits until the status of a Baton has some texts.
func (s *site) says(baton int, texts ...string) {
	s.Helper()
	s.cli(baton, 0, "status", texts...)
}

func (s *site) metric(baton int, texts ...string) {
	s.Helper()
	eventually(s.TB, "metrics", func() error {
		body, err := read(s.batons[baton] + "metrics")
		if err != nil {
			return err
		}
		return contains(body, texts)
	})
}

var answeredSamples = regexp.MustCompile(`(?m)^baton_leader_log_samples_total\{result="answered"\} (\d+)$`)

// sampled waits until the first Baton has read the high watermark of the only partition again. The next answer may have been on its way
// already, so it waits for two.
func (s *site) sampled() {
	s.Helper()
	wanted := 0
	eventually(s.TB, "two samples", func() error {
		body, err := read(s.batons[0] + "metrics")
		if err != nil {
			return err
		}
		count := 0
		if found := answeredSamples.FindStringSubmatch(body); found != nil {
			count, _ = strconv.Atoi(found[1])
		}
		if wanted == 0 {
			wanted = count + 2
		}
		if count < wanted {
			return fmt.Errorf("%d of %d samples are answered", count, wanted)
		}
		return nil
	})
}

func read(url string) (string, error) {
	resp, err := http.Get(url)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", resp.Status, body)
	}
	return string(body), err
}

func contains(all string, texts []string) error {
	for _, text := range texts {
		if !strings.Contains(all, text) {
			return fmt.Errorf("%q is missing:\n%s", text, all)
		}
	}
	return nil
}

func (s *site) stopBroker(id int) {
	s.Helper()
	_, err := s.brokers[id-1].Stop(s.Context())
	must(s.TB, err)
}

func (s *site) znode(path, data string) {
	s.Helper()
	must(s.TB, simbroker.CreateZnodes(s.Context(), s.zk, simbroker.Znode{Path: path, Data: data}))
}

// brokerClaims stands in for Kafka's own controller, which simulated brokers do not have.
func (s *site) brokerClaims(id int) {
	s.Helper()
	s.ephemeral("/controller", fmt.Sprintf(`{"version":1,"brokerid":%d,"timestamp":"1"}`, id))
}

// ephemeral creates a znode that a session holds until the end of the test.
func (s *site) ephemeral(path, data string) {
	s.Helper()
	c, _, err := zk.Connect(s.zk.Servers, s.zk.SessionTimeout, zk.WithLogInfo(false))
	must(s.TB, err)
	s.Cleanup(c.Close)
	eventually(s.TB, path, func() error {
		_, err := c.Create(path, []byte(data), zk.FlagEphemeral, zk.WorldACL(zk.PermAll))
		return err
	})
}

// muteBroker registers a broker that accepts connections and never responds.
func (s *site) muteBroker(id int) {
	s.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(s.TB, err)
	s.Cleanup(func() { l.Close() })
	s.ephemeral(fmt.Sprint("/brokers/ids/", id),
		fmt.Sprintf(`{"version":4,"endpoints":["PLAINTEXT://%s"],"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT"}}`, l.Addr()))
}
