// Package session describes a ZooKeeper session as the parts of a node use it, and what it shows of the controller role.
package session

import (
	"context"
	"time"

	"baton/admin/check"
	"baton/admin/facts"
	"baton/cluster"
	"baton/cluster/crashloop"
	"baton/cluster/job"
	"baton/cluster/observed"
	"baton/cluster/restart"
	"baton/controller"
	"baton/controller/api"
	"baton/epoch"
	"baton/internal/auth/acl"
	"baton/kafka/sasl"
	"baton/partition"
	"baton/partition/loss"
	"baton/zkstore"
	"baton/zkstore/backup"
	"baton/zkstore/standby"
	"baton/zkstore/znode"
)

// Session is one ZooKeeper session as a node uses it. ZooKeeper adapts the one of zkstore.
type Session interface {
	roleSession
	Records
	Jobs
	Tree
	Restores
	Questions
	Exchanges
	facts.ZooKeeper
	sasl.Credentials
	check.EnsembleReader
	ID() int64
	Timeout() time.Duration
	Connected() bool
	LeaseValid() bool
	Unanswered() time.Duration
	Resumed() time.Time
	Done() <-chan struct{}
	Close()
	EnsurePaths(ctx context.Context) error
	Enroll(ctx context.Context, e zkstore.Enrollment) (replaced int64, err error)
	// SurveyOutage returns why Baton could not be the controller of this cluster, and whether an election would have to compare logs.
	SurveyOutage(ctx context.Context) (bool, error)
	WatchBrokers(ctx context.Context, callback func([]cluster.Broker)) error
	WatchBrokerConfigs(ctx context.Context, keep func(key string) bool, callback func(map[string]string)) error
	WatchACLs(ctx context.Context, changed func(all bool, znodes []acl.Znode), reading func(bool)) error
	// StartCache starts the standby cache for the next claim, if it is not running.
	StartCache(readsPerSecond int)
	Image() standby.ImageStatus
	ViewCache(use func(standby.Cache)) bool
	TakeChanges() []observed.Change
	ReadBrokers(ctx context.Context) ([]cluster.Broker, []api.Bad, error)
	HighestMinISR(ctx context.Context) (int32, error)
	ElectPreferred(ctx context.Context, ids []partition.ID) ([]api.StateRead, error)
	ReadFeatures(ctx context.Context) (version int32, enabled bool, err error)
	ExpireTokens(ctx context.Context, fence epoch.Fence, now time.Time) (int, error)
	ReadBadOwnZnodes(ctx context.Context) ([]api.Bad, error)
	SettingsChanged(ctx context.Context, logs []znode.LogStart) ([]time.Time, error)
	OutOfSync(ctx context.Context, r znode.Replica) (bool, error)
	// Store gives access to the cluster's data under a claim.
	Store(fence epoch.Fence) Store
}

// Store is the cluster's data under one claim.
type Store interface {
	controller.Store
	// LogWrites spares standbys the watch on partition states; see zkstore.Store.LogWrites.
	LogWrites(onlyController bool)
}

// roleSession is the part of a session that the campaign uses.
type roleSession interface {
	WatchRole(ctx context.Context, callback func(znode.RoleView)) error
	ReadRole(ctx context.Context) (znode.RoleView, error)
	PutMember(ctx context.Context, m znode.Member) error
	Claim(ctx context.Context, c zkstore.Claim) (epoch.Fence, error)
	Release(ctx context.Context, fence epoch.Fence) error
	PutHold(ctx context.Context, h znode.Hold) error
	TakenOver(ctx context.Context) (bool, error)
	ReadRestored(ctx context.Context) (*znode.Restored, error)
	RecordTakeover(ctx context.Context, t znode.Takeover) error
	ReadReturns(ctx context.Context) (znode.Returns, error)
	PutReturns(ctx context.Context, r znode.Returns) error
	ReadInterruptions(ctx context.Context) (znode.Interruptions, error)
	AddInterruption(ctx context.Context, b cluster.Broker, its epoch.Fence, registered []cluster.Broker) error
	DropInterruption(ctx context.Context, e epoch.Controller) error
	PutHandover(ctx context.Context, h znode.Handover) error
	ClearHandover(ctx context.Context) error
	PutHandoverConsent(ctx context.Context, fence epoch.Fence, h znode.Handover) error
	OfferHandover(ctx context.Context, fence epoch.Fence, h znode.Handover) error
	RegisterBroker(ctx context.Context, fence epoch.Fence, b cluster.Broker, info znode.BatonInfo) error
	UnregisterBroker(ctx context.Context, id int32) error
}

// Records is the part of a session for what operators must still know after a restart.
type Records interface {
	ReadRestart(ctx context.Context) (restart.Record, error)
	SaveRestart(ctx context.Context, r restart.Record) error
	WatchRestart(ctx context.Context, changed func(restart.Record)) error
	ReadLosses(ctx context.Context) (loss.Record, error)
	ChangeLosses(ctx context.Context, change func(*loss.Record)) error
	ReadHosts(ctx context.Context) (map[int32]znode.Host, error)
	AddHosts(ctx context.Context, registered map[int32]znode.Host) error
	ReadDrained(ctx context.Context) ([]api.DrainedBroker, error)
	ReadCrashes(ctx context.Context) (crashloop.Log, error)
	AddCrashes(ctx context.Context, ends crashloop.Log) error
	ReadLogStarts(ctx context.Context) ([]znode.LogStart, error)
	PutLogStarts(ctx context.Context, all []znode.LogStart) error
}

// Jobs is the part of a session that keeps the job.
type Jobs interface {
	ReadJobHead(ctx context.Context) (*job.Head, error)
	StartJob(ctx context.Context, j job.Job) error
	StartJobAfter(ctx context.Context, fence epoch.Fence, last string, j job.Job) error
	ReplaceJob(ctx context.Context, fence epoch.Fence, seen job.Head, j job.Job) error
	ChangeJob(ctx context.Context, change func(*job.Head) error) (job.Head, error)
	ChangeJobFenced(ctx context.Context, fence epoch.Fence, id string, change func(*job.Head)) error
	EndCancelledJob(ctx context.Context, id string) (zkstore.EndedJob, error)
}

// Tree is the part of a session that shows which cluster ZooKeeper has and how far that has come, and that copies its data.
type Tree interface {
	ReadMark(ctx context.Context) (backup.Mark, error)
	WhyBehind(ctx context.Context, m backup.Mark) (string, error)
	WhyLower(ctx context.Context, m backup.Mark) (string, error)
	Continues(ctx context.Context, earlier, now backup.Mark) (bool, error)
	ChangedSince(ctx context.Context, b backup.BackupHead, pause func()) (changed bool, acls int64, _ error)
	RecordRestore(ctx context.Context, last backup.Mark) error
	AdvanceEpochAbove(ctx context.Context, last backup.Mark) error
	HasEndedTopics() bool
	RecordRemovedTopics(ctx context.Context) error
	Track(m backup.Mark)
	Mark() backup.Mark
	Backup(ctx context.Context, pause func()) (*backup.Backup, error)
}

// Restores is the part of a session that knows how far a restore of ZooKeeper has come.
type Restores interface {
	HasOpenRestore(ctx context.Context) (bool, error)
	EndSettledRestore(ctx context.Context) error
	ReadKeptRunning(ctx context.Context) (znode.KeptRunning, error)
	DropKeptRunning(ctx context.Context, broker int32) error
}

// Questions is the part of a session through which Batons ask each other whether they reach a process.
type Questions interface {
	AskWitnesses(ctx context.Context, r zkstore.Refusal, enough func(Answers) bool) (Answers, error)
	AskBaton(ctx context.Context, asker, baton int32, within time.Duration) (answered bool, _ error)
	AnswerProbes(baton int32, look func(context.Context, zkstore.Refusal) zkstore.ProbeResult)
}

// Answers are the answers to a question, by the id of the Baton that has given each.
type Answers = map[int32]zkstore.ProbeResult

// Exchanges is the part of a session through which a standby passes requests to the active Baton.
type Exchanges interface {
	OpenExchange(ctx context.Context, to int64, first []byte) (*zkstore.Exchange, error)
	AnswerExchanges(ctx context.Context, answer func(context.Context, *zkstore.Exchange, []byte)) error
	CheckExchangeACL(ctx context.Context) error
}

// ZooKeeper joins the parts of a zkstore.Session into a Session.
type ZooKeeper struct {
	*zkstore.Session
	*zkstore.Role
	*zkstore.Batons
	*zkstore.Peers
	*zkstore.Reader
	*zkstore.Configs
	*zkstore.Records
	*zkstore.Jobs
	*standby.Keeper
	*backup.Marks
	*backup.Saver
	*backup.Restores
}

// Of returns a session of zkstore as a node uses it.
func Of(s *zkstore.Session) ZooKeeper {
	return ZooKeeper{s, s.Role, s.Batons, s.Peers, s.Reader, s.Configs, s.Records, s.Jobs, s.Standby, s.Marks, s.Saver, s.Restores}
}

// Store implements Session.
func (s ZooKeeper) Store(fence epoch.Fence) Store { return s.Session.Store(fence) }
