package zkstore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"sync"
	"time"

	"baton/epoch"
	"baton/internal/sleep"
	"baton/zkstore/internal/access"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// An active Baton whose connections a broker refuses asks the other Batons whether they are refused, too. Question and answers are ephemeral
// znodes below /baton/witnesses. All that they say is in their names, so that one read returns everything:
//
//	BROKER-BROKEREPOCH-ask-BATON       the question
//	BROKER-BROKEREPOCH-refused-BATON   an answer: refused, accepted, vanished or silent
//
// To a Baton, an answer that it does not know is the same as silent.

// Peers carries the questions, requests and answers that Batons send each other through ZooKeeper.
type Peers struct {
	tree      *access.Tree
	questions openQuestions
}

// Refusal is a question to other Batons: a broker, with its registration, and the Baton that asks.
type Refusal struct {
	Broker int32
	Epoch  epoch.Broker
	Asker  int32
}

// ProbeResult is the answer of a Baton: what happened when it connected to the broker.
type ProbeResult string

// The answers. Their texts are part of znode names.
const (
	Refused  ProbeResult = "refused"  // the broker's host refuses connections to its port
	Accepted ProbeResult = "accepted" // the broker accepts connections
	Silent   ProbeResult = "silent"   // inconclusive: the broker is not responding, or this Baton cannot test it
	Vanished ProbeResult = "vanished" // the broker has closed a connection that was in use, and has not responded since
)

const questionWord = "ask"

var errEnough = errors.New("enough Batons have answered") // never leaves awaitAnswers

func (r Refusal) name(word string, baton int32) string {
	return fmt.Sprintf("%d-%d-%s-%d", r.Broker, r.Epoch, word, baton)
}

// parseRefusalName reads the name of a question or an answer.
func parseRefusalName(name string) (r Refusal, word string, baton int32, ok bool) {
	part := strings.Split(name, "-")
	if len(part) != 4 {
		return Refusal{}, "", 0, false
	}
	broker, err1 := strconv.ParseInt(part[0], 10, 32)
	registered, err2 := strconv.ParseInt(part[1], 10, 64)
	id, err3 := strconv.ParseInt(part[3], 10, 32)
	return Refusal{Broker: int32(broker), Epoch: epoch.Broker(registered)}, part[2], int32(id), errors.Join(err1, err2, err3) == nil
}

// AskWitnesses asks all other Batons. It returns the answers by Baton as soon as enough returns true for them, or ctx ends.
func (ps *Peers) AskWitnesses(ctx context.Context, r Refusal, enough func(map[int32]ProbeResult) bool) (map[int32]ProbeResult, error) {
	q, err := ps.putQuestion(ctx, r)
	if err != nil {
		return nil, err
	}
	defer ps.leaveQuestion(q)
	return ps.awaitAnswers(ctx, r, enough)
}

// AskBaton reports whether another Baton answers a question within a time after its creation. No answer counts only if ZooKeeper has
// served this session before and after that time. Otherwise it returns an error.
func (ps *Peers) AskBaton(ctx context.Context, asker, baton int32, within time.Duration) (answered bool, _ error) {
	// The time makes each question a new one: answers of a Baton that has ended exist until its session expires.
	r, resumed := Refusal{Broker: baton, Epoch: epoch.Broker(time.Now().UnixNano()), Asker: asker}, ps.tree.Conn.Resumed()
	creating, cancel := context.WithTimeout(ctx, ps.tree.Conn.Timeout())
	defer cancel()
	q, err := ps.putQuestion(creating, r)
	if err != nil {
		return false, err
	}
	defer ps.leaveQuestion(q)
	waiting, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	got, err := ps.awaitAnswers(waiting, r, func(got map[int32]ProbeResult) bool { return got[baton] != "" })
	if err != nil || got[baton] != "" {
		return err == nil, err
	}
	checking, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	if err := ps.tree.Conn.CatchUp(checking); err != nil {
		return false, err
	}
	names, err := ps.tree.Children(checking, znode.PathWitnesses)
	if err == nil && !ps.tree.Conn.Resumed().Equal(resumed) {
		err = errors.New("the connection to ZooKeeper was lost meanwhile")
	}
	return r.answersIn(names)[baton] != "", err
}

// putQuestion returns when the znode of a question exists. Unless it fails, the caller has to leave the question.
func (ps *Peers) putQuestion(ctx context.Context, r Refusal) (*openQuestion, error) {
	q, err := ps.joinQuestion(ctx, znode.ChildPath(znode.PathWitnesses, r.name(questionWord, r.Asker)))
	if err != nil {
		return nil, err
	}
	select {
	case <-q.created:
		err = q.err
	case <-ctx.Done():
		err = fmt.Errorf("create %s: %w", q.path, ctx.Err())
	}
	if err != nil {
		ps.leaveQuestion(q)
		return nil, err
	}
	return q, nil
}

func (ps *Peers) awaitAnswers(ctx context.Context, r Refusal, enough func(map[int32]ProbeResult) bool) (map[int32]ProbeResult, error) {
	answers := map[int32]ProbeResult{}
	err := ps.tree.WatchChildren(ctx, znode.PathWitnesses, func(names []string) error {
		if maps.Copy(answers, r.answersIn(names)); enough(answers) {
			return errEnough
		}
		return nil
	})
	if ctx.Err() != nil || errors.Is(err, errEnough) {
		err = nil
	}
	return answers, err
}

// answersIn returns the answers to a question among the names of some znodes, by Baton.
func (r Refusal) answersIn(names []string) map[int32]ProbeResult {
	answers := map[int32]ProbeResult{}
	for _, name := range names {
		about, word, baton, ok := parseRefusalName(name)
		if about.Asker = r.Asker; ok && about == r && word != questionWord && baton != r.Asker {
			answers[baton] = ProbeResult(word)
		}
	}
	return answers
}

// openQuestions has the questions whose znodes this session is creating, keeping or removing.
type openQuestions struct {
	mu     sync.Mutex
	byPath map[string]*openQuestion
}

// openQuestion outlives its callers, who wait only for a moment. Its znode is removed however long ZooKeeper takes, because the other
// Batons keep their answers while it exists, and these would count for the next question.
type openQuestion struct {
	path                    string
	callers                 int
	created, ended, removed chan struct{}
	err                     error // of the creation
}

// joinQuestion begins a question, or shares it with the callers that are asking it now. It waits for the removal of one that has ended.
func (ps *Peers) joinQuestion(ctx context.Context, path string) (*openQuestion, error) {
	for {
		q, joined := ps.tryQuestion(path)
		if joined {
			return q, nil
		}
		select {
		case <-q.removed:
		case <-ctx.Done():
			return nil, fmt.Errorf("delete the earlier %s: %w", path, ctx.Err())
		}
	}
}

func (ps *Peers) tryQuestion(path string) (q *openQuestion, joined bool) {
	ps.questions.mu.Lock()
	defer ps.questions.mu.Unlock()
	if q = ps.questions.byPath[path]; q == nil {
		q = &openQuestion{path: path, created: make(chan struct{}), ended: make(chan struct{}), removed: make(chan struct{})}
		if ps.questions.byPath == nil {
			ps.questions.byPath = map[string]*openQuestion{}
		}
		ps.questions.byPath[path] = q
		go ps.keepQuestion(q)
	} else if q.callers == 0 {
		return q, false
	}
	q.callers++
	return q, true
}

func (ps *Peers) leaveQuestion(q *openQuestion) {
	ps.questions.mu.Lock()
	defer ps.questions.mu.Unlock()
	if q.callers--; q.callers == 0 {
		close(q.ended)
	}
}

// keepQuestion creates the znode, and removes it after the last caller has left.
func (ps *Peers) keepQuestion(q *openQuestion) {
	life := ps.tree.Conn.Life()
	q.err = ps.tree.CreateEphemeral(life, q.path, nil)
	close(q.created)
	<-q.ended
	for q.err == nil && ps.tree.Remove(life, q.path) != nil && sleep.For(life, time.Second) {
	}
	ps.questions.mu.Lock()
	defer ps.questions.mu.Unlock()
	delete(ps.questions.byPath, q.path)
	close(q.removed)
}

// AnswerProbes answers the questions of other Batons until the session ends. connect connects to the broker.
func (ps *Peers) AnswerProbes(baton int32, connect func(context.Context, Refusal) ProbeResult) {
	answers := map[Refusal]string{} // the znode of each answer, while its question exists
	ps.tree.ServeChildren(znode.PathWitnesses, func(names []string) error {
		open := map[Refusal]bool{}
		for _, name := range names {
			r, word, asker, ok := parseRefusalName(name)
			if r.Asker = asker; !ok || word != questionWord || asker == baton {
				continue
			}
			open[r] = true
			if answers[r] != "" {
				continue
			}
			path := znode.ChildPath(znode.PathWitnesses, r.name(string(connect(ps.tree.Conn.Life(), r)), baton))
			if err := ps.tree.CreateEphemeral(ps.tree.Conn.Life(), path, nil); err != nil {
				if !ps.tree.Conn.Ended() {
					ps.tree.Log.Warn("cannot answer the question of another Baton, retrying", zap.Int32("about", r.Broker), zap.Error(err))
				}
				return err
			}
			answers[r] = path
		}
		for r, path := range answers {
			if open[r] {
				continue
			}
			if err := ps.tree.Remove(ps.tree.Conn.Life(), path); err != nil {
				return err // so that it is tried again without another question
			}
			delete(answers, r)
		}
		return nil
	}, func(err error) { ps.tree.Log.Debug("cannot follow the questions of other Batons", zap.Error(err)) })
}
