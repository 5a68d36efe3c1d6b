package relay

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"go.uber.org/zap"

	"baton/admin"
	"baton/internal/sleep"
	"baton/internal/units"
	"baton/node/internal/batons"
	"baton/node/internal/session"
	"baton/zkstore"
)

// This file is the active Baton's side.

// AnswerWith implements admin.Relay.
func (r *Relay) AnswerWith(a admin.Answerer) { r.answerer.Store(&a) }

// Answer answers the requests of other Batons until the session ends.
func (r *Relay) Answer(ctx context.Context, s session.Session) {
	for {
		err := s.AnswerExchanges(ctx, func(ctx context.Context, x *zkstore.Exchange, first []byte) {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			go func() {
				x.AwaitClosed(ctx)
				cancel()
			}()
			if err := r.answer(ctx, s, x, first); err != nil && ctx.Err() == nil && !errors.Is(err, zkstore.ErrExchangeClosed) {
				r.Env.Log.Warn("cannot answer the request of another Baton", zap.Error(err))
			}
		})
		r.Env.Log.Debug("cannot read the requests of other Batons", zap.Error(err)) // a forbidden directory is reported as a bad znode
		if errors.Is(err, zkstore.ErrSession) || !sleep.For(ctx, time.Second) {
			return
		}
	}
}

// answer checks who has sent a request, and serves it.
func (r *Relay) answer(ctx context.Context, s session.Exchanges, x *zkstore.Exchange, first []byte) error {
	from, answerer := memberOf(r.Role.State().View, x.Asker), r.answerer.Load()
	if from == nil {
		return x.Send(ctx, message(wordRetry, []byte("the session that has sent it is not registered in /baton/members")))
	}
	var request []byte
	err := errors.New("it accepts no commands")
	if answerer != nil {
		err = s.CheckExchangeACL(ctx)
	}
	if err == nil {
		request, err = collect(ctx, x, first)
	}
	if err != nil {
		return errors.Join(err, x.Send(ctx, message(wordRefused, []byte(err.Error()))))
	}
	return serve(ctx, x, func(ctx context.Context, w *spool) {
		(*answerer)(ctx, batons.Label(*from)+" on "+from.Host, request, w, w.Flush)
	})
}

// collect returns the request that begins with the first message of an exchange.
func collect(ctx context.Context, x turns, first []byte) (_ []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, partWait)
	defer cancel()
	start, packed, _ := bytes.Cut(first, []byte("\n"))
	word := string(start)
	for word == wordUpload {
		if len(packed) > maxUpload {
			return nil, fmt.Errorf("expected a compressed request of at most %s", units.Size(maxUpload))
		}
		var part []byte
		if word, part, err = say(ctx, x, wordNext, nil); err != nil {
			return nil, err
		}
		packed = append(packed, part...)
	}
	if word != wordRequest {
		return nil, fmt.Errorf("expected a request, found %.40q", word)
	}
	plain, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, fmt.Errorf("expected a compressed request: %w", err)
	}
	request, err := io.ReadAll(io.LimitReader(plain, maxRequest+1))
	if len(request) > maxRequest {
		return nil, fmt.Errorf("expected a request of at most %s", units.Size(maxRequest))
	}
	return request, err
}

// serve calls handle if the standby confirms in time that its client still waits, and sends the response.
func serve(ctx context.Context, x turns, handle func(context.Context, *spool)) error {
	offered := time.Now()
	switch word, _, err := say(ctx, x, wordReady, nil); {
	case err != nil:
		return err
	case word != wordBegin:
		return fmt.Errorf("expected %q, found %.40q", wordBegin, word)
	case time.Since(offered) > beginWait:
		return x.Send(ctx, message(wordRetry, fmt.Appendf(nil, "the confirmation took more than %v", beginWait)))
	}
	var handling sync.WaitGroup
	defer handling.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	out := newSpool()
	handling.Go(func() {
		defer out.close()
		handle(ctx, out)
	})
	for {
		word, content, err := out.take(ctx)
		if err != nil {
			return err
		}
		if word != wordPart {
			return x.Send(ctx, message(word, content))
		}
		fetching, cancel := context.WithTimeout(ctx, partWait)
		_, _, err = say(fetching, x, word, content)
		if cancel(); err != nil {
			return err
		}
	}
}
