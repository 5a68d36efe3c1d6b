// Package localkdc runs MIT's KDC with a realm of its own on a loopback port, for `baton dev` and for tests. It uses none of the host's files for Kerberos,
// and asks no DNS server for KDCs.
package localkdc

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// Packages are those of Debian and Ubuntu that have the programs.
const Packages = "krb5-kdc krb5-admin-server krb5-user"

// startLimit bounds the start of the KDC, and each other program.
const startLimit = time.Minute

// Options configure a KDC. The zero value is usable.
type Options struct {
	Realm    string        // EXAMPLE.TEST by default
	Lifetime time.Duration // of tickets; ten hours by default
	Defaults []string      // more lines for [libdefaults]
	UDPOnly  bool
}

// KDC is a realm with its KDC. Only one goroutine can start and stop it.
type KDC struct {
	Realm string
	Addr  string
	Conf  string // krb5.conf

	dir     string
	process *exec.Cmd     // nil: it is stopped
	ended   chan struct{} // closed when process has ended
}

// Installed returns an error if one of the programs is missing.
func Installed() error {
	for _, name := range []string{"krb5kdc", "kdb5_util", "kadmin.local", "kinit"} {
		if _, err := exec.LookPath(program(name)); err != nil {
			return fmt.Errorf("MIT's KDC is not installed (%s is missing); on Debian and Ubuntu, run `sudo apt-get install %s`", name, Packages)
		}
	}
	return nil
}

// program also finds programs in /usr/sbin, which only root has in its PATH.
func program(name string) string {
	if _, err := exec.LookPath(name); err != nil {
		return filepath.Join("/usr/sbin", name)
	}
	return name
}

// New creates a realm in an existing directory, and starts its KDC. The caller stops it.
func New(dir string, o Options) (*KDC, error) {
	if err := Installed(); err != nil {
		return nil, err
	}
	if o.Realm == "" {
		o.Realm = "EXAMPLE.TEST"
	}
	if o.Lifetime == 0 {
		o.Lifetime = 10 * time.Hour
	}
	k := &KDC{Realm: o.Realm, Conf: filepath.Join(dir, "krb5.conf"), dir: dir}
	var err error
	for attempt := range 3 { // another process can take the port before the KDC does
		if err = k.configure(o); err == nil && attempt == 0 {
			if _, err = k.Run("kdb5_util", "create", "-s", "-r", k.Realm, "-P", "master"); err != nil {
				return nil, err
			}
		}
		if err == nil {
			err = k.Start()
		}
		if err == nil {
			return k, nil
		}
	}
	return nil, err
}

// configure writes the files for a free port.
func (k *KDC) configure(o Options) error {
	l, err := new(net.ListenConfig).Listen(context.Background(), "tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	k.Addr = l.Addr().String()
	tcp := k.Addr
	if o.UDPOnly {
		tcp = `""`
	}
	clients := fmt.Sprintf("[libdefaults]\ndefault_realm = %s\ndns_lookup_kdc = false\ndns_lookup_realm = false\ndns_canonicalize_hostname = false\nqualify_shortname = \"\"\n%s\n"+
		"[realms]\n%[1]s = {\nkdc = %[3]s\n}\n", k.Realm, strings.Join(o.Defaults, "\n"), k.Addr)
	server := fmt.Sprintf("[kdcdefaults]\nkdc_listen = %s\nkdc_tcp_listen = %s\nkdc_tcp_listen_backlog = 128\n[realms]\n%s = {\ndatabase_name = %[4]s/db\nkey_stash_file = %[4]s/stash\n"+
		"max_life = %[5]ds\nmax_renewable_life = 1d\n}\n[logging]\ndefault = FILE:%[4]s/log\n", k.Addr, tcp, k.Realm, k.dir, int(o.Lifetime.Seconds()))
	return errors.Join(l.Close(), os.WriteFile(k.Conf, []byte(clients), 0o600), os.WriteFile(filepath.Join(k.dir, "kdc.conf"), []byte(server), 0o600))
}

// Environ returns the variables with which MIT's programs and libraries use this realm.
func (k *KDC) Environ() []string {
	return []string{"KRB5_CONFIG=" + k.Conf, "KRB5_KDC_PROFILE=" + filepath.Join(k.dir, "kdc.conf"), "KRB5CCNAME=FILE:" + filepath.Join(k.dir, "tickets"), "KRB5RCACHEDIR=" + k.dir}
}

// Run runs one of MIT's programs in this realm, and returns its output.
func (k *KDC) Run(name string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), startLimit)
	defer cancel()
	c := exec.CommandContext(ctx, program(name), args...)
	c.Env = append(os.Environ(), k.Environ()...)
	out, err := c.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, out)
	}
	return string(out), nil
}

// Admin runs a command of kadmin. The running KDC sees its changes at once.
func (k *KDC) Admin(command string) error {
	_, err := k.Run("kadmin.local", append([]string{"-r", k.Realm}, strings.Fields(command)...)...)
	return err
}

// Add creates a principal that has to prove its key before it gets a ticket, as in Active Directory. It returns its keytab.
func (k *KDC) Add(principal string) (keytab string, _ error) {
	keytab = filepath.Join(k.dir, strings.ReplaceAll(principal, "/", "_")+".keytab")
	if err := k.Admin("addprinc -randkey +requires_preauth " + principal); err != nil {
		return "", err
	}
	return keytab, k.Admin(fmt.Sprintf("ktadd -k %s %s", keytab, principal))
}

// Log returns the KDC's log, which has a line for each request.
func (k *KDC) Log() string {
	text, _ := os.ReadFile(filepath.Join(k.dir, "log")) // there is none before the first start
	return string(text)
}

// Start starts the stopped KDC with more environment variables, and waits until it answers.
func (k *KDC) Start(env ...string) error {
	const ready = "commencing operation"
	before := strings.Count(k.Log(), ready)
	c := exec.CommandContext(context.Background(), program("krb5kdc"), "-n", "-r", k.Realm)
	c.Env = append(append(os.Environ(), k.Environ()...), env...)
	endWithParent(c)
	if err := c.Start(); err != nil {
		return err
	}
	ended := make(chan struct{})
	k.process, k.ended = c, ended
	go func() {
		_ = c.Wait() // Stop kills it
		close(ended)
	}()
	for limit := time.After(startLimit); strings.Count(k.Log(), ready) == before; {
		select {
		case <-time.After(5 * time.Millisecond):
			continue
		case <-ended:
		case <-limit:
		}
		k.Stop()
		return fmt.Errorf("the KDC does not start: %s", k.Log())
	}
	return nil
}

// Stop ends the KDC if it runs. Its principals stay.
func (k *KDC) Stop() {
	if k.process != nil {
		_ = k.process.Process.Kill() // it may have ended
		<-k.ended
		k.process = nil
	}
}

// LoopbackHost returns the host in the principal of a server on 127.0.0.1, which is the name of that address.
func LoopbackHost() string {
	const address = "127.0.0.1"
	if names, _ := net.DefaultResolver.LookupAddr(context.Background(), address); len(names) > 0 {
		return strings.ToLower(strings.TrimSuffix(names[0], "."))
	}
	return address
}

// LoginModule returns the entry of a JAAS file for a principal.
func LoginModule(principal, keytab string) string {
	return fmt.Sprintf("com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true keyTab=%q principal=%q;", keytab, principal)
}
