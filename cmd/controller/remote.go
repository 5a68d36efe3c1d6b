package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/config"
	"baton/config/clientprops"
	"baton/kafka/secure"
)

// remoteAccess owns the flags for a Baton on another host, and makes its client from them.
type remoteAccess struct {
	environ environment
	vars    *flagVariables
	conf    *settingsFlags

	address, cert, key, ca, loginFile string
}

// remoteFlags adds the flags for a Baton on another host. There is none for a password, which other users of this host could see.
func (r *remoteAccess) remoteFlags(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&r.address, "address", "", "`URL` of a Baton's admin.listener, instead of the socket. http://host:port only reads. "+
		"https://host:port uses the client certificate of ssl.* in --config, or --cert")
	f.StringVar(&r.cert, "cert", "", "PEM `file` with the client certificate for --address")
	f.StringVar(&r.key, "key", "", "PEM `file` with the private key of --cert; default: the same file")
	f.StringVar(&r.ca, "ca", "", "PEM `file` with the CA of the Baton at --address; default: the CAs that this host trusts")
	f.StringVar(&r.loginFile, "login-file", "", "`file` with one line USER:PASSWORD, to read from --address without a certificate")
}

// isRemote reports whether to connect to --address. A flag takes precedence over the variable of the other one.
func (s *clusterSource) isRemote() (bool, error) {
	switch {
	case s.remote.address == "":
		return false, s.remote.checkUnused()
	case s.socket == "":
		return true, nil
	case s.vars.has("address") == s.vars.has("socket"):
		return false, admin.Usage("set either --address or --socket")
	}
	return s.vars.has("socket"), nil
}

// checkUnused returns an error for a flag on the command line that means nothing without --address.
func (r *remoteAccess) checkUnused() error {
	for name, value := range map[string]string{"cert": r.cert, "key": r.key, "ca": r.ca, "login-file": r.loginFile} {
		if value != "" && !r.vars.has(name) {
			return admin.Usage("--%s needs --address", name)
		}
	}
	return nil
}

func (r *remoteAccess) client() (*admin.Client, error) {
	cl, err := r.clientOfAddress()
	if err == nil && r.loginFile != "" {
		if err := cl.LogIn(r.loginFile); err != nil {
			return nil, admin.Usage("--login-file: %w", err)
		}
	}
	return cl, err
}

func (r *remoteAccess) clientOfAddress() (*admin.Client, error) {
	if strings.HasPrefix(r.address, "http://") {
		return admin.NewRemoteClient(r.address, nil)
	}
	if !strings.HasPrefix(r.address, "https://") {
		return nil, admin.Usage("--address %s: expected https://host:port, or http://host:port", r.address)
	}
	settings, err := r.clientTLS()
	if err != nil {
		return nil, err
	}
	l, err := secure.New([]config.ListenerSecurity{{Listener: config.AdminListenerName, Protocol: "SSL", TLS: settings}}, nil)
	if err != nil {
		return nil, admin.Usage("%s", secure.Why(err))
	}
	return admin.NewRemoteClient(r.address, connectAdmin(l))
}

// connectAdmin returns how to connect to the admin.listener of a Baton.
func connectAdmin(l *secure.Listeners) admin.Secure {
	return func(ctx context.Context, nc net.Conn, host string) (net.Conn, error) {
		return l.Client(ctx, nc, config.AdminListenerName, host)
	}
}

// clientTLS returns the certificates for --address.
func (r *remoteAccess) clientTLS() (config.TLS, error) {
	if r.cert+r.key+r.ca == "" && (r.loginFile == "" || r.conf.file != "" && !r.vars.has("config")) {
		if r.conf.file == "" {
			return config.TLS{}, admin.Usage("--address %s needs a client certificate: set --config FILE with ssl.* settings, or --cert, --key and --ca", r.address)
		}
		return r.configuredTLS()
	}
	if r.conf.file != "" && !r.vars.has("config") {
		return config.TLS{}, admin.Usage("set either --config or --cert, --key and --ca")
	}
	out := config.TLS{VerifyHost: true, TrustStore: config.Store{Key: "--ca", Location: r.ca}, KeyStore: config.Store{Key: "--cert"}}
	if r.cert == "" {
		if r.key != "" {
			return out, admin.Usage("--key needs --cert")
		}
		return out, nil
	}
	if r.key == "" || r.key == r.cert {
		out.KeyStore.Location = r.cert
		return out, nil
	}
	const maxPEM = 10_000_000
	certificate, err1 := readFileAtMost(r.cert, maxPEM)
	key, err2 := readFileAtMost(r.key, maxPEM)
	out.KeyStore = config.Store{Key: "--cert " + r.cert + " --key " + r.key, Certificates: string(certificate), PrivateKey: config.NewSecret(string(key))}
	return out, errors.Join(err1, err2)
}

// configuredTLS returns the ssl.* settings of --config: the file of a Baton or a broker, or a client properties file of Kafka's tools.
func (r *remoteAccess) configuredTLS() (config.TLS, error) {
	if !isClientFile(r.conf.file, r.conf.set) {
		c, _, err := config.Load(r.conf.file, append(slices.Clone(r.conf.set), "admin.listener=localhost:9190", "admin.security.protocol=SSL"), r.environ)
		if err != nil {
			return config.TLS{}, err
		}
		return c.ListenerSecurity(config.AdminListenerName).TLS, nil
	}
	s, err := clientprops.Read(r.conf.file, r.environ, nil)
	if err == nil && s.Protocol != "SSL" && s.Protocol != "SASL_SSL" {
		err = fmt.Errorf("%s: security.protocol is %s: expected SSL, because --address uses a client certificate", r.conf.file, s.Protocol)
	}
	return s.TLS, err
}

// isClientFile reports whether --config is a readable file that names no ZooKeeper, such as the client properties of Kafka's tools.
func isClientFile(path string, sets []string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close() //nolint:errcheck // opened for reading
	props, err := config.ParseProperties(f, path)
	ofServer := func(p config.Property) bool { return p.Key == "zookeeper.connect" || p.Key == "broker.config" }
	return err == nil && !slices.ContainsFunc(props, ofServer) && !slices.ContainsFunc(sets, namesZooKeeper)
}
