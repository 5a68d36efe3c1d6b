package dev

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
)

const helpText = `  show [TOPIC[-N]]     show brokers, Batons and partitions, and why a partition is offline
  load                 show how many records the built-in producer has written, and the load of the brokers
  power failure        all brokers lose power, and the first one to return has lost records
  restart all          a rolling restart            wipe zookeeper   lose its data, and restore a backup
  add broker           start a new, empty broker    balance --rate 10GB/s   fill it with a job
  kill N               kill -9 broker N             stop N      controlled shutdown (SIGTERM) of broker N
  pause N              SIGSTOP broker N             restart N   restart or resume broker N
  cut N                separate broker N from the other brokers and the controller     heal N   undo cut
  kill baton           kill -9 the active Baton     start baton   start it again
  handover             move the controller role to the other Baton
  handback, takeover   return the controller role to a broker, and take it again (real brokers only)
  shrink [TOPIC-N]     shrink an ISR to one broker and stop this broker (default: ledger-0)
  elect preferred TOPIC[-N]|all                     elect unclean TOPIC-N (may lose records)
  status, history, ... any command of the program; those of the web page can be pasted as they are
  quit                 check all partitions and records, and exit`

// errQuit ends the prompt.
var errQuit = errors.New("quit")

// Prompt starts a cluster with topics and a producer, and runs the commands from in until quit or the end of in. It returns the
// result of Finish.
func Prompt(ctx context.Context, o Options, out *Screen, in io.Reader) error {
	o.flushEvery = writeBackTime
	w, err := Start(ctx, o, out)
	if err != nil {
		return err
	}
	defer w.Close()
	if err := w.begin(ctx); err != nil {
		return err
	}
	out.Say("Kafka clients can connect to %s", join(w.Seeds()))
	if w.o.Page {
		out.Say("open http://%s/ in a browser, and see what each failure does", w.batons[1].page)
		out.Say("the commands on the page work at this prompt, and in another terminal")
	}
	if w.cluster.security != nil {
		out.Text("\n" + w.Guide() + "\nCommands of this prompt:")
	}
	out.Text(helpText)
	if w.isSimulated() {
		out.Text("\nTo see how Baton keeps records that Kafka's controller would lose, type: power failure")
	}
	w.elections.sumUp()
	if err := w.obeyAll(ctx, in); err != nil {
		return err
	}
	return w.Finish(ctx)
}

// obeyAll runs the commands from in, until quit or its end.
func (w *World) obeyAll(ctx context.Context, in io.Reader) error {
	var end func()
	w.input, end = openInput(in, w.out, func(before []string, prefix string) []string { return w.completions(ctx, before, prefix) })
	defer end()
	for {
		w.elections.chapter()
		line, err := w.input(ctx, "baton> ")
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if err := w.Obey(ctx, line); errors.Is(err, errQuit) {
			return nil
		} else if err != nil {
			w.out.Text("  " + err.Error())
		}
	}
}

// Obey runs one command.
func (w *World) Obey(ctx context.Context, line string) error {
	words := strings.Fields(line)
	if len(words) == 0 {
		return nil
	}
	verb, arg := words[0], ""
	if len(words) > 1 {
		arg = words[1]
	}
	if isProgram(verb) {
		return w.runController(ctx, line)
	}
	if scene := w.scene(strings.ToLower(strings.Join(words, " "))); scene != nil {
		return scene(ctx)
	}
	if arg == "baton" {
		return w.runBatonCommand(ctx, verb)
	}
	switch verb {
	case "help", "?":
		w.out.Text(helpText)
	case "show", "list", "explain":
		return w.show(ctx, line, verb, arg)
	case "load":
		return w.showLoad(ctx, line)
	case "add":
		if arg != "broker" {
			return errors.New("expected add broker")
		}
		if err := w.addBroker(ctx); err != nil {
			return err
		}
		w.out.Say("broker %d runs, and is empty; try balance --rate 10GB/s, and then job", len(w.brokers))
	case "handover":
		to, err := w.Handover(ctx)
		if err == nil {
			w.out.Say("Baton %d is the active controller", to)
		}
		return err
	case "takeover":
		return w.TakeOver(ctx)
	case "handback":
		_, err := w.HandBack(ctx)
		return err
	case "elect":
		return w.runElect(ctx, words[1:])
	case "shrink":
		return w.runShrink(ctx, arg)
	case "quit", "exit":
		return errQuit
	default:
		return w.runBrokerCommand(ctx, line, verb, arg)
	}
	return nil
}

// show leaves `explain` with an argument to the program, if its commands work here.
func (w *World) show(ctx context.Context, line, verb, arg string) error {
	switch {
	case verb == "explain" && arg != "" && w.runsCommands():
		return w.runController(ctx, line)
	case arg != "" && len(w.partitionsWith(arg)) == 0:
		return fmt.Errorf("unknown topic or partition %s", arg)
	}
	w.out.Text(w.Show(arg))
	return nil
}

func (w *World) runBatonCommand(ctx context.Context, verb string) error {
	switch verb {
	case "kill":
		b, killed := w.active(), time.Now()
		if b == nil {
			return errNoActive
		}
		w.out.Say("kill -9 Baton %d", b.id)
		if err := w.KillBaton(b); err != nil || len(w.Nodes()) == 0 {
			return err
		}
		return w.awaitSuccessor(ctx, killed)
	case "start", "restart":
		for _, b := range w.batons {
			if !b.running() {
				w.out.Say("starting Baton %d", b.id)
				return w.startBaton(b)
			}
		}
		return errors.New("both Batons are running")
	}
	return fmt.Errorf("%s baton: expected kill baton or start baton", verb)
}

func (w *World) runElect(ctx context.Context, words []string) error {
	if len(words) == 2 && words[0] == "preferred" {
		return w.Elect(ctx, electPreferred, words[1])
	}
	if len(words) == 2 && words[0] == "unclean" {
		return w.Elect(ctx, electUnclean, words[1])
	}
	return errors.New("expected elect preferred TOPIC[-N]|all, or elect unclean TOPIC-N")
}

func (w *World) runShrink(ctx context.Context, arg string) error {
	id := ledger
	if arg != "" {
		var err error
		if id, err = parsePartition(arg); err != nil {
			return err
		}
	}
	if err := w.ShrinkToDead(ctx, id); err != nil {
		return err
	}
	p, _ := w.history.Partition(id)
	w.out.Text("  " + w.partitionText(p))
	return nil
}

func (w *World) runBrokerCommand(ctx context.Context, line, verb, arg string) error {
	acts := map[string]func(int32) error{
		"kill": w.Kill, "pause": w.Pause, "cut": w.Cut, "partition": w.Cut, "heal": w.Heal,
		"restart": func(id int32) error { return w.Restart(ctx, id) },
		"start":   func(id int32) error { return w.Restart(ctx, id) },
		"resume":  func(id int32) error { return w.Restart(ctx, id) },
		"stop": func(id int32) error {
			clean, err := w.Stop(ctx, id)
			if err == nil && !clean {
				err = fmt.Errorf("broker %d stopped without a controlled shutdown", id)
			}
			return err
		},
	}
	act := acts[verb]
	if act == nil {
		return w.runController(ctx, line)
	}
	id, err := strconv.ParseInt(arg, 10, 32)
	if err != nil {
		return fmt.Errorf("%s: expected a broker id from 1 to %d", verb, len(w.brokers))
	}
	return act(int32(id))
}
