// Command kafkatests runs Kafka's own integration tests, as Maven Central has them, with Baton as the controller.
//
// Each class runs in a JVM of its own. An agent of ours in it (java/) starts one Baton for each embedded ZooKeeper, with
// the configuration of the first broker and before that one registers; the test classes stay as they are. A method counts
// only if Baton held /controller from before its first topic until ZooKeeper stopped, which ZooKeeper's transaction log
// tells. The exit code is 0 if no method failed, and each class that was asked for has one that passed.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
)

// The classes that have to pass; any other of the test jars may be asked for.
var defaultClasses = []string{
	"kafka.integration.UncleanLeaderElectionTest",
	"kafka.admin.DeleteTopicTest",
	"kafka.admin.AddPartitionsTest",
	"kafka.api.PlaintextAdminIntegrationTest",
	"kafka.server.LogDirFailureTest",
	"kafka.api.TransactionsBounceTest",
	"org.apache.kafka.tools.LeaderElectionCommandTest",
	"org.apache.kafka.tools.reassign.ReassignPartitionsCommandTest",
	"org.apache.kafka.tools.TopicCommandTest",
	"org.apache.kafka.tools.TopicCommandIntegrationTest",
	"kafka.admin.RemoteTopicCrudTest",
	"kafka.admin.ConfigCommandIntegrationTest",
	"kafka.api.AdminClientWithPoliciesIntegrationTest",
	"kafka.api.ConsumerTopicCreationTest",
	"kafka.api.ProducerSendWhileDeletionTest",
	"kafka.api.RackAwareAutoTopicCreationTest",
	"kafka.coordinator.transaction.ProducerIdsIntegrationTest",
	"kafka.server.LogRecoveryTest",
	"kafka.admin.AclCommandTest",
	"kafka.api.PlaintextEndToEndAuthorizationTest",
	"kafka.api.AuthorizerIntegrationTest",
	"kafka.api.SslConsumerTest",
	"kafka.api.SslProducerSendTest",
	"kafka.api.SslEndToEndAuthorizationTest",
	"kafka.api.SaslScramSslEndToEndAuthorizationTest",
	"kafka.api.SaslPlainSslEndToEndAuthorizationTest",
	"kafka.api.SaslOAuthBearerSslEndToEndAuthorizationTest",
	"kafka.api.DelegationTokenEndToEndAuthorizationTest",
	"kafka.server.DelegationTokenRequestsTest",
	"kafka.api.SaslClientsWithInvalidCredentialsTest",
	"kafka.api.DescribeAuthorizedOperationsTest",
	"kafka.server.GssapiAuthenticationTest",
}

var errFailed = errors.New("some methods failed")

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	var o options
	flag.StringVar(&o.classes, "classes", "", "test classes, with or without their package, separated by commas; Class#method for those methods, a regular expression")
	flag.StringVar(&o.version, "kafka", kafka.DefaultVersion, "version of Kafka and its tests")
	flag.StringVar(&o.out, "out", "", "directory for logs and results; testbed/e2e/logs/kafkatests if not given")
	flag.StringVar(&o.binary, "controller", "", "the Baton to test; the one of this tree if not given")
	flag.BoolVar(&o.brokers, "brokers", false, "start no Baton: a broker of the tests is the controller, for comparison")
	flag.StringVar(&o.logLevel, "log-level", "info", "log level of the Batons")
	flag.DurationVar(&o.classTimeout, "class-timeout", 45*time.Minute, "how long one class may take")
	flag.DurationVar(&o.methodTimeout, "method-timeout", 5*time.Minute, "how long one method may take")
	flag.Parse()
	if err := o.run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "kafkatests:", err)
		os.Exit(1) // everything has been closed by run
	}
}

type options struct {
	classes, version, out, binary, logLevel string
	brokers                                 bool
	classTimeout, methodTimeout             time.Duration
}

func (o options) run(ctx context.Context) error {
	env, err := kafka.NewRun("kafkatests", func(string, ...any) {})
	if err != nil {
		return err
	}
	defer env.Close()
	s, chosen, err := o.prepare(ctx, env)
	if err != nil {
		return err
	}
	var classes []string
	byClass := map[string][]verdict{}
	for _, sel := range chosen {
		fmt.Println(sel.class)
		verdicts, err := s.verdicts(ctx, sel)
		if err != nil {
			return err
		}
		printClass(os.Stdout, verdicts)
		classes = append(classes, sel.class)
		byClass[sel.class] = append(byClass[sel.class], verdicts...)
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	fmt.Println()
	printSummary(os.Stdout, classes, byClass)
	if err := o.result(classes, byClass); err != nil {
		return fmt.Errorf("%w; logs are in %s", err, s.out)
	}
	return nil
}

// result is an error if a method failed, or if no method of the run, or of a class that was asked for, has tested Baton.
func (o options) result(classes []string, byClass map[string][]verdict) error {
	var errs []error
	withBaton := 0
	for _, class := range classes {
		n := tally(byClass[class])
		withBaton += n[passed]
		if n[failed] > 0 && errs == nil {
			errs = append(errs, errFailed)
		}
		if n[passed] == 0 && strings.TrimSpace(o.classes) != "" {
			errs = append(errs, fmt.Errorf("no method of %s passed with Baton as the controller", class))
		}
	}
	if withBaton == 0 && errs == nil && !o.brokers { // as when the agent cannot change Kafka's classes
		return errors.New("no method passed with Baton as the controller")
	}
	return errors.Join(errs...)
}

// prepare fetches and builds what the classes need.
func (o options) prepare(ctx context.Context, env *kafka.Run) (*suite, []selection, error) {
	s := &suite{env: env, out: o.out, binary: o.binary, logLevel: o.logLevel, brokers: o.brokers, classTimeout: o.classTimeout, methodTimeout: o.methodTimeout}
	var err error
	if s.out == "" {
		root, err := kafka.RepoRoot()
		if err != nil {
			return nil, nil, err
		}
		s.out = filepath.Join(root, "testbed", "e2e", "logs", "kafkatests")
	}
	if s.out, err = filepath.Abs(s.out); err != nil {
		return nil, nil, err
	}
	if !o.brokers {
		if s.excluded, err = parseExclusions(exclusionList); err != nil {
			return nil, nil, err
		}
	}
	if s.classes, err = parseClasses(classList); err != nil {
		return nil, nil, err
	}
	if s.classpath, err = fetch(ctx, o.version); err != nil {
		return nil, nil, err
	}
	classes, err := testClasses(s.classpath)
	if err != nil {
		return nil, nil, err
	}
	list := o.classes
	if strings.TrimSpace(list) == "" {
		list = strings.Join(defaultClasses, ",")
	}
	chosen, err := choose(list, classes)
	if err != nil {
		return nil, nil, err
	}
	if s.binary == "" && !o.brokers {
		if s.binary, err = batonproc.Build(ctx); err != nil {
			return nil, nil, err
		}
	}
	if s.binary, err = filepath.Abs(s.binary); err != nil { // the JVMs have working directories of their own
		return nil, nil, err
	}
	s.agent = filepath.Join(env.TempDir(), "agent.jar")
	return s, chosen, buildAgent(ctx, o.version, s.classpath, s.agent)
}

// verdicts runs a class and judges it. A JVM that could not run or ended early is a failure of the class.
func (s *suite) verdicts(ctx context.Context, sel selection) ([]verdict, error) {
	start := time.Now()
	dir, runErr := s.run(ctx, sel)
	lines, err := readResults(dir)
	if err != nil {
		return nil, errors.Join(runErr, err)
	}
	died := ""
	if runErr != nil {
		died = runErr.Error()
	}
	verdicts, err := judge(lines, died)
	if err != nil {
		return nil, err
	}
	for i := range verdicts {
		if s.brokers && verdicts[i].outcome == noCluster { // only Baton's clusters are noted
			verdicts[i].outcome = passed
		}
	}
	if runErr == nil && len(verdicts) == 0 {
		runErr = errors.New("JUnit found no such test")
	}
	if runErr != nil {
		verdicts = append(verdicts, verdict{class: sel.class, outcome: failed, reason: runErr.Error(), millis: time.Since(start).Milliseconds()})
	}
	return verdicts, nil
}
