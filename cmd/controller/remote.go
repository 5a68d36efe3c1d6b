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

// remoteFlags adds the flags for a Baton on another host. There is none for a password, which other users of this host could see.
func (a *app) remoteFlags(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&a.flags.address, "address", "", "`URL` of a Baton's admin.listener, instead of the socket. http://host:port only reads. "+
		"https://host:port uses the client certificate of ssl.* in --config, or --cert")
	f.StringVar(&a.flags.cert, "cert", "", "PEM `file` with the client certificate for --address")
	f.StringVar(&a.flags.key, "key", "", "PEM `file` with the private key of --cert; default: the same file")
	f.StringVar(&a.flags.ca, "ca", "", "PEM `file` with the CA of the Baton at --address; default: the CAs that this host trusts")
	f.StringVar(&a.flags.loginFile, "login-file", "", "`file` with one line USER:PASSWORD, to read from --address without a certificate")
}

// isRemote reports whether to connect to --address. A flag takes precedence over the variable of the other one.
func (a *app) isRemote() (bool, error) {
	f := a.flags
	switch {
	case f.address == "":
		for name, value := range map[string]string{"cert": f.cert, "key": f.key, "ca": f.ca, "login-file": f.loginFile} {
			if value != "" && !a.variables[name] {
				return false, admin.Usage("--%s needs --address", name)
			}
		}
		return false, nil
	case f.socket == "":
		return true, nil
	case a.variables["address"] == a.variables["socket"]:
		return false, admin.Usage("set either --address or --socket")
	}
	return a.variables["socket"], nil
}

func (a *app) remoteClient() (*admin.Client, error) {
	cl, err := a.clientOfAddress()
	if err == nil && a.flags.loginFile != "" {
		if err := cl.LogIn(a.flags.loginFile); err != nil {
			return nil, admin.Usage("--login-file: %w", err)
		}
	}
	return cl, err
}

func (a *app) clientOfAddress() (*admin.Client, error) {
	if strings.HasPrefix(a.flags.address, "http://") {
		return admin.NewRemoteClient(a.flags.address, nil)
	}
	if !strings.HasPrefix(a.flags.address, "https://") {
		return nil, admin.Usage("--address %s: expected https://host:port, or http://host:port", a.flags.address)
	}
	settings, err := a.clientTLS()
	if err != nil {
		return nil, err
	}
	l, err := secure.New([]config.ListenerSecurity{{Listener: config.AdminListenerName, Protocol: "SSL", TLS: settings}}, nil)
	if err != nil {
		return nil, admin.Usage("%s", secure.Why(err))
	}
	return admin.NewRemoteClient(a.flags.address, connectAdmin(l))
}

// connectAdmin returns how to connect to the admin.listener of a Baton.
func connectAdmin(l *secure.Listeners) admin.Secure {
	return func(ctx context.Context, nc net.Conn, host string) (net.Conn, error) {
		return l.Client(ctx, nc, config.AdminListenerName, host)
	}
}

// clientTLS returns the certificates for --address.
func (a *app) clientTLS() (config.TLS, error) {
	f := a.flags
	if f.cert+f.key+f.ca == "" && (f.loginFile == "" || f.config != "" && !a.variables["config"]) {
		if f.config == "" {
			return config.TLS{}, admin.Usage("--address %s needs a client certificate: set --config FILE with ssl.* settings, or --cert, --key and --ca", f.address)
		}
		return a.configuredTLS()
	}
	if f.config != "" && !a.variables["config"] {
		return config.TLS{}, admin.Usage("set either --config or --cert, --key and --ca")
	}
	out := config.TLS{VerifyHost: true, TrustStore: config.Store{Key: "--ca", Location: f.ca}, KeyStore: config.Store{Key: "--cert"}}
	if f.cert == "" {
		if f.key != "" {
			return out, admin.Usage("--key needs --cert")
		}
		return out, nil
	}
	if f.key == "" || f.key == f.cert {
		out.KeyStore.Location = f.cert
		return out, nil
	}
	const maxPEM = 10_000_000
	certificate, err1 := readFileAtMost(f.cert, maxPEM)
	key, err2 := readFileAtMost(f.key, maxPEM)
	out.KeyStore = config.Store{Key: "--cert " + f.cert + " --key " + f.key, Certificates: string(certificate), PrivateKey: config.NewSecret(string(key))}
	return out, errors.Join(err1, err2)
}

// configuredTLS returns the ssl.* settings of --config: the file of a Baton or a broker, or a client properties file of Kafka's tools.
func (a *app) configuredTLS() (config.TLS, error) {
	if !isClientFile(a.flags.config, a.flags.set) {
		c, _, err := config.Load(a.flags.config, append(slices.Clone(a.flags.set), "admin.listener=localhost:9190", "admin.security.protocol=SSL"), a.environ)
		if err != nil {
			return config.TLS{}, err
		}
		return c.ListenerSecurity(config.AdminListenerName).TLS, nil
	}
	s, err := clientprops.Read(a.flags.config, a.environ, nil)
	if err == nil && s.Protocol != "SSL" && s.Protocol != "SASL_SSL" {
		err = fmt.Errorf("%s: security.protocol is %s: expected SSL, because --address uses a client certificate", a.flags.config, s.Protocol)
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
