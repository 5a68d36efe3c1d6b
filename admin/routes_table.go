package admin

import (
	"encoding/json"
	"net/http"
	"net/http/pprof"
	"slices"
)

// Route is an HTTP request that a Baton answers.
type Route struct {
	Method string // empty: all methods
	Path   string // a pattern of http.ServeMux
	Access Access
	// Commands are the commands of `baton` that send the request.
	Commands []string
	serve    handler
	maxBody  int64 // the limit for the body of a POST, in bytes
	passable bool  // a standby may pass the request on through ZooKeeper
}

// handler answers the requests of a route.
type handler func(*Server, http.ResponseWriter, *http.Request)

// passable is a handler for requests about the cluster, which a standby passes on to the active Baton. Other requests are about the process
// that gets them, and are never accepted through ZooKeeper.
type passable handler

// anyHandler is a handler, passable or not.
type anyHandler interface {
	~func(*Server, http.ResponseWriter, *http.Request)
}

// Routes returns all routes.
func Routes() []Route { return slices.Clone(routes) }

var routes = []Route{
	getRoute(pathLive, ForEveryone, (*Server).livez),
	getRoute("/readyz", ForEveryone, (*Server).readyz),
	getRoute("/leader", ForEveryone, func(s *Server, w http.ResponseWriter, r *http.Request) { s.roleIs(w, r, RoleActive) }),
	getRoute("/standby", ForEveryone, func(s *Server, w http.ResponseWriter, r *http.Request) { s.roleIs(w, r, RoleStandby) }),
	getRoute(pathVersion, ForEveryone, serveVersion),

	getRoute("/{$}", ForReaders, (*Server).page),
	getRoute(pathMetrics, ForReaders, (*Server).serveMetrics),
	getRoute(PathIdentity, ForReaders, (*Server).identity),
	getRoute(PathStatus, ForReaders, passable((*Server).status), "status", "takeover", "handback", "handover", "elect", "drain"),
	getRoute(PathSnapshot, ForReaders, byActive((*Server).snapshot),
		"snapshot", "explain", "whatif", "can-stop", "restart-order", "elect", "drain", "balance", "empty-broker", "replication-factor",
		"repair", "reassign", "job undo", "partitions", "topics", "restart"),
	getRoute(PathProblems, ForReaders, passable(query((*Server).problems)), "status", "partitions", "explain"),
	getRoute(PathLosses, ForReaders, query((*Server).losses), "confirm-loss"),
	getRoute(PathRestart, ForReaders, query((*Server).restart), "restart"),
	getRoute(PathBrokers, ForReaders, byActive(query((*Server).brokers))),
	getRoute(PathLoad, ForReaders, byActive(query((*Server).load)), "load"),
	getRoute(PathTopics, ForReaders, byActive(query((*Server).topics))),
	getRoute(PathTopics+"/{topic}", ForReaders, byActive(query((*Server).topic))),
	getRoute(PathTimeline, ForReaders, query((*Server).timeline)),
	getRoute(PathPreview+"/{command}", ForReaders, byActive(query((*Server).preview))),
	getRoute(PathJob, ForReaders, passable(query((*Server).job)), "job", "job cancel", "job undo", "repair"),
	getRoute(PathJobSteps, ForReaders, query((*Server).jobSteps), "job undo"),
	getRoute(PathReassignments, ForReaders, query((*Server).reassignments), "job"),
	getRoute(PathExplain+"/{topic}", ForReaders, byActive(query((*Server).explainTopic))),
	getRoute(PathExplain+"/{topic}/{partition}", ForReaders, byActive(query((*Server).explainPartition))),
	getRoute(PathCanStop+"/{broker}", ForReaders, byActive(query((*Server).canStop))),
	getRoute(PathForget+"/{broker}", ForReaders, byActive(query((*Server).forgetPlan)), "forget-broker"),
	getRoute(PathWhatIf, ForReaders, byActive(query((*Server).whatIf))),
	getRoute(PathWhy+"/{topic}/{partition}", ForReaders, reading(query((*Server).why))),
	getRoute(PathPartitions, ForReaders, byActive((*Server).partitions), "partitions"),
	getRoute(PathHistory, ForReaders, reading((*Server).history), "history", "why"),
	getRoute(PathCompare, ForReaders, reading(query((*Server).compare)), "compare"),
	getRoute(PathEvents, ForReaders, (*Server).events, "history"),
	getRoute(PathJournals, ForReaders, reading((*Server).journals)),
	getRoute(PathJournals+"/{origin}", ForReaders, (*Server).streamJournal),
	getRoute(PathOpenAPI, ForReaders, serveOpenAPI),
	getRoute(PathSettings, ForCommanders, query((*Server).settings)),
	getRoute(PathCheck, ForCommanders, query((*Server).check)),

	postRoute(PathTakeover, maxCommand, ownCommand("takeover", (*Server).takeover), "takeover"),
	postRoute(PathHandback, maxCommand, command("handback", (*Server).handback), "handback"),
	postRoute(PathHandover, maxCommand, ownCommand("handover", (*Server).handover), "handover"),
	postRoute(PathReload, maxCommand, ownCommand("reload", (*Server).reload), "config reload"),
	postRoute(PathLogLevel, maxCommand, ownCommand("log-level", (*Server).logLevel), "config log-level"),
	postRoute(PathState, maxCommand, ownCommand("state", (*Server).dumpState)),
	postRoute(PathMeasure, maxCommand, command("measure", (*Server).measure), "elect"),
	postRoute(PathElect, maxCommand, command("elect", (*Server).elect), "elect"),
	postRoute(PathMeasureMany, maxList, bulk("measure", measureMany), "elect"),
	postRoute(PathElectMany, maxList, bulk("elect", electMany), "elect"),
	postRoute(PathElectPreferred, maxList, bulk("elect", electPreferred), "elect", "restart"),
	postRoute(PathConfirmLoss, maxList, command("confirm-loss", (*Server).confirmLoss), "confirm-loss"),
	postRoute(PathDrain, maxCommand, command("drain", (*Server).drain), "drain", "undrain", "restart"),
	postRoute(PathRestart, maxRestart, (*Server).saveRestart, "restart"),
	postRoute(PathForget, maxList, command("forget-broker", (*Server).forgetBroker), "forget-broker"),
	postRoute(PathUnknownLogs, maxCommand, command("unknown-logs", (*Server).resolveLogs), "adopt-logs", "discard-logs"),
	postRoute(PathJob, MaxBody, command("job", (*Server).startJob), "balance", "empty-broker", "replication-factor", "reassign",
		"job undo", "repair"),
	postRoute(PathJob+"/"+string(PauseJob), maxCommand, changeJob(PauseJob), "job pause"),
	postRoute(PathJob+"/"+string(ResumeJob), maxCommand, changeJob(ResumeJob), "job resume"),
	postRoute(PathJob+"/"+string(CancelJob), maxCommand, changeJob(CancelJob), "job cancel", "repair"),
	{Method: http.MethodPost, Path: PathLostCluster, Access: ForBatons, serve: (*Server).hearOfLoss, maxBody: maxCommand},
	profile("/debug/pprof/", pprof.Index),
	profile("/debug/pprof/cmdline", pprof.Cmdline),
	profile("/debug/pprof/profile", pprof.Profile),
	profile("/debug/pprof/symbol", pprof.Symbol),
	profile("/debug/pprof/trace", pprof.Trace),
}

// Limits for the body of a request, in bytes.
const (
	maxCommand = 64 << 10
	maxRestart = 256 << 10
	maxList    = 8 << 20 // for a command that names many partitions, and for its result
	// MaxBody is the largest limit. It has room for the most steps of a job, with the longest names of topics.
	MaxBody = 48 << 20
)

// getRoute returns the route of a query.
func getRoute[H anyHandler](path string, access Access, serve H, commands ...string) Route {
	_, passes := any(serve).(passable)
	return Route{Method: http.MethodGet, Path: path, Access: access, Commands: commands, serve: handler(serve), passable: passes}
}

// postRoute returns the route of a command.
func postRoute[H anyHandler](path string, maxBody int64, serve H, commands ...string) Route {
	rt := getRoute(path, ForCommanders, serve, commands...)
	rt.Method, rt.maxBody = http.MethodPost, maxBody
	return rt
}

// profile returns a route of Go's profiler. It is for commanders, because a profile shows memory and slows the process down.
func profile(path string, f http.HandlerFunc) Route {
	serve := func(_ *Server, w http.ResponseWriter, r *http.Request) { f(w, r) }
	return Route{Path: path, Access: ForCommanders, serve: serve, maxBody: maxCommand}
}

func serveVersion(_ *Server, w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, VersionInfo())
}

func serveOpenAPI(_ *Server, w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, json.RawMessage(openAPI))
}
