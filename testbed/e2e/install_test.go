// Package e2e holds the end-to-end tests, in packages below it, and install.sh, which installs what they need.
package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/kit/tier"
)

// machine is a PATH with stand-ins only: nothing is installed, and what this machine has is not seen.
type machine struct {
	*testing.T
	dir  string
	bash string
}

// newMachine is run by root and has apt-get, which installs what it is asked for, a C compiler, ip and nft.
func newMachine(t *testing.T) *machine {
	t.Helper()
	bash, err := exec.LookPath("bash")
	must(t, err)
	env, err := exec.LookPath("env")
	must(t, err)
	m := &machine{T: t, dir: t.TempDir(), bash: bash}
	must(t, os.Symlink(env, filepath.Join(m.dir, "env")))
	m.has("id", "echo 0")
	for _, name := range []string{"gcc", "ip", "nft"} {
		m.has(name, "")
	}
	m.has("apt-cache", `echo "$3 | 17"`)
	m.has("apt-get", `echo "apt-get $*" >> "$HOME/calls"
for word in "$@"; do
  case $word in
    *-jdk-headless) for tool in java javac; do tool $tool 'echo "openjdk version \"17.0.15\"" >&2'; done ;;
    maven) tool mvn ;;
    kcat | python3 | npm) tool $word ;;
    nodejs) tool node ;;
    iproute2) tool ip ;;
    nftables) tool nft ;;
    krb5-kdc) tool krb5kdc ;;
    faketime) tool faketime ;;
    chromium) tool chromium ;;
    chromium-driver) tool chromedriver ;;
  esac
done`)
	return m
}

// has puts a command into the PATH. In its script, `tool NAME SCRIPT` does the same.
func (m *machine) has(name, script string) {
	m.Helper()
	text := "#!" + m.bash + `
tool() { printf '#!%s\n%s\n' "$BASH" "${2:-}" > "$HOME/$1.new"; "$CHMOD" +x "$HOME/$1.new"; "$MV" "$HOME/$1.new" "$HOME/$1"; }
` + script + "\n"
	must(m.T, os.WriteFile(filepath.Join(m.dir, name), []byte(text), 0o755))
}

func (m *machine) hasNo(name string) {
	m.Helper()
	must(m.T, os.Remove(filepath.Join(m.dir, name)))
}

func (m *machine) hasTools(java string) {
	m.Helper()
	m.has("java", `echo 'openjdk version "`+java+`"' >&2`)
	for _, name := range []string{"javac", "mvn", "kcat", "krb5kdc", "faketime", "chromium", "chromedriver"} {
		m.has(name, "")
	}
}

func (m *machine) environ() []string {
	m.Helper()
	out := []string{"PATH=" + m.dir, "HOME=" + m.dir, "CC="}
	for _, name := range []string{"chmod", "mv"} {
		path, err := exec.LookPath(name)
		must(m.T, err)
		out = append(out, strings.ToUpper(name)+"="+path)
	}
	return out
}

// install runs the script without a terminal, or, with an answer, on one.
func (m *machine) install(answer string, tools ...string) (calls string, r batonproc.Result) {
	m.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	args := append([]string{"install.sh"}, tools...)
	var err error
	if answer == "" {
		r, err = batonproc.RunWith(ctx, m.environ(), m.bash, args...)
	} else {
		r, err = batonproc.OnTerminal(ctx, m.environ(), func() string { return answer }, m.bash, args...)
	}
	must(m.T, err)
	data, err := os.ReadFile(filepath.Join(m.dir, "calls"))
	if err != nil && !os.IsNotExist(err) {
		m.Fatal(err)
	}
	return string(data), r
}

const (
	installAll = "apt-get install -y -q --no-install-recommends openjdk-17-jdk-headless maven kcat krb5-kdc krb5-admin-server krb5-user libsasl2-modules-gssapi-mit faketime chromium chromium-driver\n"
	// byHand is the command that a user gets to run.
	byHand = "  sudo apt-get update && sudo apt-get install -y --no-install-recommends openjdk-17-jdk-headless maven kcat krb5-kdc krb5-admin-server krb5-user libsasl2-modules-gssapi-mit faketime chromium chromium-driver\n"
)

func TestInstall(t *testing.T) {
	tier.Need(t, tier.CI) // it needs bash
	for _, c := range []struct {
		name   string
		given  func(*machine)
		answer string // on a terminal; empty is none
		calls  string
		fails  string // in the message, which has to have the command, too
	}{
		{"root", func(*machine) {}, "", "apt-get update -q\n" + installAll, ""},
		{"nothing is missing", func(m *machine) { m.hasTools("21.0.2"); m.hasNo("apt-get") }, "", "", ""},
		{"Java is too old", func(m *machine) { m.hasTools("11.0.2") }, "", "apt-get update -q\napt-get install -y -q --no-install-recommends openjdk-17-jdk-headless\n", ""},
		{"a runtime without a compiler", func(m *machine) { m.hasTools("17.0.2"); m.hasNo("javac") }, "", "apt-get update -q\napt-get install -y -q --no-install-recommends openjdk-17-jdk-headless\n", ""},
		{"a distribution without Java 17", func(m *machine) { m.has("apt-cache", "") }, "", "apt-get update -q\n" + strings.ReplaceAll(installAll, "openjdk-17", "default"), ""},
		{"sudo after a yes", user, "y", "sudo apt-get update -q\napt-get update -q\nsudo env DEBIAN_FRONTEND=noninteractive " + installAll + installAll, ""},
		{"no sudo after a no", user, "n", "", "not installed"},
		{"no root and no terminal", user, "", "", "no terminal"},
		{"no sudo", func(m *machine) { user(m); m.hasNo("sudo") }, "", "", "only root"},
		{"no apt-get", func(m *machine) { m.hasNo("apt-get") }, "", "", "no apt-get"},
		{"apt-get update fails", func(m *machine) { m.has("apt-get", "exit 100") }, "", "", "apt-get update failed"},
		{"apt-get install fails", func(m *machine) { m.has("apt-get", `[[ $1 == update ]]`) }, "", "", "apt-get install failed"},
		{"apt-get installs something else", func(m *machine) { m.has("apt-get", "") }, "", "", "still missing"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMachine(t)
			c.given(m)
			calls, r := m.install(c.answer)
			if calls != c.calls {
				t.Errorf("calls:\n%swant:\n%s", calls, c.calls)
			}
			if (r.ExitCode != 0) != (c.fails != "") {
				t.Errorf("exit code %d", r.ExitCode)
			}
			if c.fails != "" && (!strings.Contains(r.Stderr, c.fails) || !strings.HasSuffix(r.Stderr, byHand)) {
				t.Errorf("stderr:\n%swant %q and at the end:\n%s", r.Stderr, c.fails, byHand)
			}
		})
	}
}

func TestInstallForClientLibraries(t *testing.T) {
	tier.Need(t, tier.CI) // it needs bash
	m := newMachine(t)
	m.hasTools("17.0.2")
	if calls, r := m.install("", "ruby"); calls != "" || r.ExitCode != 2 {
		t.Errorf("an unknown tool: exit code %d after %q", r.ExitCode, calls)
	}
	if calls, r := m.install("", "python", "node"); r.ExitCode != 0 || !strings.HasSuffix(calls, " python3 python3-pip nodejs npm\n") {
		t.Errorf("exit code %d after %q", r.ExitCode, calls)
	}
}

// Without ip and nft, CI would skip the stories with a firewall.
func TestInstallForFirewalls(t *testing.T) {
	tier.Need(t, tier.CI) // it needs bash
	m := newMachine(t)
	m.hasTools("17.0.2")
	m.hasNo("ip")
	m.hasNo("nft")
	user(m)
	if calls, r := m.install(""); calls != "" || r.ExitCode != 0 {
		t.Errorf("a user who cannot run those stories: exit code %d after %q", r.ExitCode, calls)
	}
	m.has("id", "echo 0")
	if calls, r := m.install(""); r.ExitCode != 0 || !strings.HasSuffix(calls, "--no-install-recommends iproute2 nftables\n") {
		t.Errorf("root: exit code %d after %q", r.ExitCode, calls)
	}
}

// user makes the machine one that is not run by root but has sudo.
func user(m *machine) {
	m.has("id", "echo 1000")
	m.has("sudo", `echo "sudo $*" >> "$HOME/calls"; "$@"`)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
