package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"syscall"
	"time"

	systemd "github.com/coreos/go-systemd/v22/daemon"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/spf13/cobra"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"baton/admin"
	"baton/admin/metrics"
	"baton/config"
	"baton/controller/journal"
	"baton/controller/statelog"
	"baton/internal/auth/readers"
	"baton/internal/boot"
	"baton/internal/gcpace"
	"baton/internal/phrase"
	"baton/internal/version"
)

// node is a Baton. Run returns nil after ctx was cancelled and everything is closed.
type node interface {
	admin.Node
	Run(ctx context.Context) error
	// ServedAt sets the address of the admin endpoints, empty if there are none. It is called before Run.
	ServedAt(addr string)
	// ServedOverTLS says that the admin endpoints use TLS, and how to connect to those of other Batons. It is called before Run.
	ServedOverTLS(secure admin.Secure)
}

// parts has everything that a node needs.
type parts struct {
	config  *config.Config
	load    func() (*config.Config, []config.Warning, error) // reads the configuration again, for Reload
	log     *zap.Logger
	level   zap.AtomicLevel
	metrics *metrics.Set
	states  *statelog.Writer
	journal *journal.Journal // nil: off
	serving func()           // the node calls it when brokers and clients can connect
	forget  string           // --forget-cluster
}

// newNode creates a node without starting it.
type newNode func(p parts) (node, error)

// exitInternal is the exit code of `run` for errors other than an invalid configuration.
const exitInternal = 70

// runCommands start a Baton in this process, and say which version that would be.
type runCommands struct {
	term    *terminal
	environ environment
	conf    *settingsFlags
	src     *clusterSource
	signals notifySignals
	newNode newNode
}

func (g *runCommands) runCommand() *cobra.Command {
	var forget string
	c := &cobra.Command{
		Use: "run", Short: "Start a Baton", Args: cobra.NoArgs,
		Long: "Starts a Baton, which runs until SIGTERM or SIGINT. On these signals it resigns the controller role cleanly; a second\n" +
			"one ends the process immediately. SIGHUP reloads the configuration, SIGUSR1 writes the status to the log.\n\n" +
			"The socket, the journal and the backups are in a directory below ~/.local/state/baton, or below $XDG_STATE_HOME/baton,\n" +
			"unless settings move them. Baton does not start if every user can read secrets in its file.\n\n" +
			"Exit codes: 0 clean shutdown, 1 invalid configuration (also: node.id is the id of a broker, or an address is in use),\n" +
			"2 usage error, 70 internal error.",
		Example: "  baton run --config baton.properties\n" +
			"  baton run --config /etc/kafka/server.properties --set node.id=2000001 \\\n" +
			"      --set listeners=PLAINTEXT://10.0.0.5:9290",
		RunE: func(cmd *cobra.Command, _ []string) error { return g.run(cmd.Context(), forget) },
	}
	c.Flags().StringVar(&forget, "forget-cluster", "", "accept a new cluster if ZooKeeper no longer has the one with this `id`")
	g.conf.configFlags(c)
	g.src.declare(c, ownProcess)
	return c
}

func (g *runCommands) run(ctx context.Context, forget string) error {
	var cfg *config.Config
	var warnings []config.Warning
	load := func() (err error) { cfg, warnings, err = g.conf.load(); return err }
	// A service can start before the file system with its files is mounted. Anybody else has mistyped a name.
	missing := func(err error) bool {
		_, service := g.environ.lookup("NOTIFY_SOCKET")
		return service && boot.NoFile(err)
	}
	if err := boot.Await(ctx, missing, func(err error) { fmt.Fprintln(g.term.errs, "waiting for a file:", err) }, load); err != nil {
		g.term.warn(warnings)
		return err
	}
	if cfg.ExposedSecrets != "" {
		return errors.New(cfg.ExposedSecrets)
	}
	if err := cfg.MakeStateDir(); err != nil && !boot.NoDisk(err) {
		return fmt.Errorf("cannot use Baton's directory: %w; set XDG_STATE_HOME, or admin.socket, journal.dir and backup.dir", err)
	}
	defer gcpace.Start(g.environ.lookup)()
	log, level := newLogger(g.term.errs, cfg)
	defer log.Sync() //nolint:errcheck // stderr cannot be synced
	for _, w := range warnings {
		logWarning(log, w)
	}
	states, err := statelog.Open(cfg.StateChangeLog)
	if boot.NoDisk(err) {
		log.Error("cannot open state.change.log; SIGHUP tries again", zap.Error(err))
	} else if err != nil {
		return err
	}
	defer states.Close() //nolint:errcheck // Err has been logged
	reg := prometheus.NewRegistry()
	reg.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	build := version.Get()
	set, err := metrics.New(reg, labels(cfg), metrics.Build{Version: build.Version, Commit: build.Commit, Go: build.Go})
	if err != nil {
		return err
	}
	if err := writable(cfg.JournalDir); err != nil {
		log.Error("cannot write the journal, so decisions are not recorded; check journal.dir and its permissions", zap.Error(err))
	}
	tls, err := newAdminTLS(cfg, log.Named("admin"), set)
	if err != nil {
		return err
	}
	served := admin.Options{Listener: cfg.AdminListener, Socket: cfg.AdminSocket, TLS: tls.server(), Gatherer: reg, Log: log.Named("admin"),
		Level: level}
	if cfg.AdminUsersFile != "" {
		if served.Login, err = readers.Open(cfg.AdminUsersFile, served.Log); err != nil {
			return fmt.Errorf("admin.users.file: %w", err)
		}
	}
	n, err := g.newNode(parts{config: cfg, load: tls.following(g.conf.load), log: log, level: level, metrics: set, states: states, journal: newJournal(cfg, log, set),
		forget: forget, serving: func() { notifySystemd(log, systemd.SdNotifyReady) }})
	if err != nil {
		return err
	}
	srv := admin.NewServer(n, served)
	if err := boot.Await(ctx, boot.NoAddress, func(err error) { log.Error("waiting for an address of this host", zap.Error(err)) }, srv.Listen); err != nil {
		return err
	}
	address := srv.Addr()
	if tls != nil {
		address = tls.address(address)
		n.ServedOverTLS(connectAdmin(tls.listeners))
		set.CertificateExpiry(tls.listeners.Expiry)
		go tls.listeners.Watch(ctx)
	}
	n.ServedAt(address)
	log.Info("starting", zap.String("version", build.Version), zap.String("commit", build.Commit), zap.Int("id", cfg.NodeID),
		zap.String("name", cfg.InstanceName), zap.String("mode", string(cfg.Mode)), zap.String("admin.listener", srv.Addr()), zap.String("admin.socket", cfg.AdminSocket),
		zap.String("journal.dir", cfg.JournalDir), zap.String("backup.dir", cfg.BackupDir))
	d := &daemon{node: n, admin: srv, log: log, states: states}
	if err := d.run(ctx, g.signals); err != nil {
		log.Error("stopped", zap.Error(err))
		var wrong interface{ WrongConfiguration() bool }
		if errors.As(err, &wrong) && wrong.WrongConfiguration() {
			return err
		}
		return exitError(exitInternal)
	}
	log.Info("stopped")
	return nil
}

// writable creates dir if it does not exist, and returns an error if files cannot be created in it. An empty dir is fine.
func writable(dir string) error {
	if dir == "" {
		return nil
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	const writeAndSearch = 0x2 | 0x1
	if err := syscall.Access(dir, writeAndSearch); err != nil {
		return &os.PathError{Op: "write to", Path: dir, Err: err}
	}
	return nil
}

func newJournal(cfg *config.Config, log *zap.Logger, set *metrics.Set) *journal.Journal {
	if cfg.JournalDir == "" {
		return nil
	}
	return journal.New(journal.Options{Dir: cfg.JournalDir, MaxBytes: int64(cfg.JournalMaxBytes), Baton: int32(cfg.NodeID),
		Log: log.Named("journal"), Metrics: set.Journal()})
}

func labels(cfg *config.Config) map[string]string {
	out := make(map[string]string, len(cfg.MetricsLabels))
	for _, l := range cfg.MetricsLabels {
		out[l.Name] = l.Value
	}
	return out
}

func logWarning(log *zap.Logger, w config.Warning) {
	level := zapcore.WarnLevel
	switch w.Severity {
	case config.SeverityInfo:
		level = zapcore.InfoLevel
	case config.SeverityError:
		level = zapcore.ErrorLevel
	}
	log.Log(level, "configuration", zap.String("warning", phrase.Abridge(w.Text)), zap.Strings("keys", w.Keys))
}

func newLogger(w io.Writer, cfg *config.Config) (*zap.Logger, zap.AtomicLevel) {
	level := zap.NewAtomicLevel()
	if err := level.UnmarshalText([]byte(cfg.LogLevel)); err != nil {
		level.SetLevel(zapcore.InfoLevel) // config has checked it
	}
	ec := zap.NewProductionEncoderConfig()
	ec.EncodeTime = zapcore.ISO8601TimeEncoder
	ec.EncodeDuration = zapcore.StringDurationEncoder
	encoder := zapcore.NewConsoleEncoder(ec)
	if cfg.LogFormat == "json" {
		encoder = zapcore.NewJSONEncoder(ec)
	}
	return zap.New(zapcore.NewCore(encoder, zapcore.Lock(zapcore.AddSync(w)), level)), level
}

// daemon runs a node and its admin endpoints, and handles signals.
type daemon struct {
	node   node
	admin  *admin.Server
	log    *zap.Logger
	states *statelog.Writer
}

// run runs the node until it ends or a signal stops it. The admin endpoints stay available until then, so that a handover
// after SIGTERM is visible.
func (d *daemon) run(ctx context.Context, signals notifySignals) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	adminCtx, stopAdmin := context.WithCancel(context.WithoutCancel(ctx))
	defer stopAdmin()
	var served sync.WaitGroup
	served.Go(func() {
		if err := d.admin.Run(adminCtx); err != nil {
			// Not fatal: the node keeps working as controller.
			d.log.Error("admin endpoints failed", zap.Error(err))
		}
	})
	go watchdog(adminCtx, d.log, d.node.Alive)
	ended := make(chan error, 1)
	go func() { ended <- d.node.Run(ctx) }()
	received, unsubscribe := signals()
	defer unsubscribe()
	stopping := false
	for {
		select {
		case err := <-ended:
			stopAdmin()
			served.Wait()
			return err
		case sig := <-received:
			switch sig {
			case syscall.SIGHUP:
				go d.reload(ctx)
			case syscall.SIGUSR1:
				go d.dump(ctx)
			default:
				if stopping {
					return fmt.Errorf("terminated immediately by a second signal (%v)", sig)
				}
				stopping = true
				notifySystemd(d.log, systemd.SdNotifyStopping)
				d.log.Info("shutting down; a second signal terminates the process immediately", zap.Stringer("signal", sig))
				stop()
			}
		}
	}
}

// signalTimeout limits what SIGHUP and SIGUSR1 start.
const signalTimeout = 30 * time.Second

func (d *daemon) reload(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, signalTimeout)
	defer cancel()
	if err := d.states.Reopen(); err != nil {
		d.log.Error("cannot reopen state.change.log", zap.Error(err))
	}
	applied, restart, err := d.node.Reload(ctx, admin.Request{Who: "SIGHUP"})
	if err != nil {
		d.log.Error("cannot reload the configuration; the old one stays in effect", zap.Error(err))
		return
	}
	d.log.Info("configuration reloaded", zap.Strings("applied", applied), zap.Strings("needsRestart", restart))
}

func (d *daemon) dump(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, signalTimeout)
	defer cancel()
	if err := d.admin.LogState(ctx); err != nil {
		d.log.Error("cannot log the status", zap.Error(err))
	}
}
