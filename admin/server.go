package admin

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"go.uber.org/zap"
	"golang.org/x/sync/semaphore"

	"baton/analysis/balance"
	"baton/analysis/usage"
	"baton/analysis/verdict"
	"baton/internal/boot"
	"baton/internal/cached"
	"baton/internal/version"
)

// Options configure a Server. An empty Listener or Socket is off.
type Options struct {
	Listener string // host:port
	Socket   string // path
	TLS      *TLS   // of the Listener; nil: PLAINTEXT
	Gatherer prometheus.Gatherer
	Log      *zap.Logger
	Level    zap.AtomicLevel
	Login    Login // of the Listener; nil: readers need no password
}

// Server serves the endpoints of one Node.
type Server struct {
	opts Options
	node Node
	log  *zap.Logger
	// running is the name of the running command. Only one runs at a time.
	mu             sync.Mutex
	running        string
	metrics        http.Handler        // nil: there is no /metrics
	unnamedMetrics http.Handler        // those for strangers
	snapshotSlots  chan struct{}       // limits the copies of the cluster that readers cause
	remoteSlots    chan struct{}       // limits the documents that are being made for the Listener, so that one is left for the socket
	largeReaders   atomic.Int32        // see maxLargeReaders
	answerMemory   *semaphore.Weighted // see answer
	// readSlots and streamSlots limit concurrent readers of the journals.
	readSlots, streamSlots chan struct{}
	forwardSlots           chan struct{} // limits concurrent requests to the active Baton
	reports                *cached.Value[verdict.Report]
	unasked                atomic.Value // a string for the next report: why the active Baton could not be asked
	loads                  *cached.Value[usage.Report]
	topicLists             *cached.Value[usage.TopicList]
	brokerLists            *cached.Value[Brokers]
	previews               map[string]*cached.Value[Preview] // by command
	answers                sharedAnswers
	stopping               context.Context // cancelled when the server stops
	stop                   context.CancelFunc

	listeners map[string]net.Listener
}

// maxScrapes limits how often the metrics are collected at the same time.
const maxScrapes = 16

// NewServer returns a Server. Listen opens its addresses.
func NewServer(node Node, opts Options) *Server {
	if opts.Log == nil {
		opts.Log = zap.NewNop()
	}
	if opts.Level == (zap.AtomicLevel{}) {
		opts.Level = zap.NewAtomicLevel()
	}
	stopping, stop := context.WithCancel(context.Background())
	s := &Server{stopping: stopping, stop: stop, opts: opts, node: node, log: opts.Log,
		snapshotSlots: make(chan struct{}, 3), readSlots: make(chan struct{}, maxReading), streamSlots: make(chan struct{}, maxStreaming),
		forwardSlots: make(chan struct{}, maxForwarding), listeners: map[string]net.Listener{},
		remoteSlots: make(chan struct{}, 2), answerMemory: semaphore.NewWeighted(answerBudget),
	}
	s.reports, s.brokerLists, s.loads = shared(s, s.makeReport), shared(s, s.listBrokers), shared(s, inTurn(s, s.summarizeLoad))
	s.topicLists = shared(s, inTurn(s, s.listTopics))
	s.previews = map[string]*cached.Value[Preview]{
		"repair": s.newPreview(balance.Options{Repair: true}), "balance": s.newPreview(balance.Options{})}
	if opts.Gatherer != nil {
		o := promhttp.HandlerOpts{ErrorLog: zap.NewStdLog(s.log), MaxRequestsInFlight: maxScrapes}
		s.metrics, s.unnamedMetrics = promhttp.HandlerFor(opts.Gatherer, o), promhttp.HandlerFor(withoutNames(opts.Gatherer), o)
	}
	node.AnswerWith(s.answerPassed(s.handler(overZooKeeper)))
	return s
}

// Listen opens the configured addresses, so that an address in use is an error before anything else starts.
func (s *Server) Listen() error {
	if s.opts.Socket != "" {
		switch l, err := listenSocket(s.opts.Socket); {
		case boot.NoDisk(err):
			s.log.Error("cannot open the socket, so no command on this host reaches this Baton before its next start", zap.Error(err))
		case err != nil:
			return err
		default:
			s.listeners["unix"] = l
		}
	}
	if s.opts.Listener != "" {
		l, err := net.Listen("tcp", s.opts.Listener)
		if err != nil {
			s.close()
			return fmt.Errorf("admin.listener: %w", err)
		}
		s.listeners["tcp"] = l
	}
	return nil
}

// Addr is the address bound by admin.listener, empty if it is off.
func (s *Server) Addr() string {
	if l := s.listeners["tcp"]; l != nil {
		return l.Addr().String()
	}
	return ""
}

func (s *Server) close() {
	for _, l := range s.listeners {
		_ = l.Close()
	}
}

// Run serves requests until ctx is cancelled, then gives running requests two seconds to finish. Call Listen first.
func (s *Server) Run(ctx context.Context) error {
	errs := make(chan error, len(s.listeners))
	var servers []*http.Server
	for kind, l := range s.listeners {
		over := overPlaintext
		if kind == "unix" {
			over = overSocket
		} else if s.opts.TLS != nil {
			l, over = listenTLS(l, s.opts.TLS.Accept, s.log), overTLS
		}
		srv := &http.Server{
			Handler: s.handler(over), ConnContext: withClient, ReadHeaderTimeout: 10 * time.Second, IdleTimeout: 2 * time.Minute,
			ErrorLog: zap.NewStdLog(s.log),
			// No WriteTimeout, because a response streams the progress for as long as its command runs.
		}
		servers = append(servers, srv)
		go func() { errs <- srv.Serve(l) }()
	}
	var err error
	select {
	case <-ctx.Done():
	case err = <-errs:
	}
	s.stop()
	stopped, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	for _, srv := range servers {
		if e := srv.Shutdown(stopped); e != nil {
			_ = srv.Close()
		}
	}
	return err
}

// Handler returns the endpoints for connections over PLAINTEXT.
func (s *Server) Handler() http.Handler { return s.handler(overPlaintext) }

// VersionInfo is the body of /version.
func VersionInfo() version.Info { return version.Get() }
