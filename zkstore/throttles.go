package zkstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/internal/parallel"
	"baton/zkstore/internal/client"
)

// throttleChange is the change of a configuration that gives it a job's throttle, and changes nothing else.
func throttleChange(t *job.Throttle) configChange {
	w := configChange{entity: t.Entity(), throttle: true,
		unaffected: func(data []byte) bool { return t.Removes() && !bytes.Contains(data, []byte(t.Key())) },
		edit: func(config object, _ bool) (object, error) {
			d := &decoder{config, nil}
			value, _ := field[string](d, t.Key(), kindString)
			next := t.Apply(value)
			if d.err != nil || next == value {
				return nil, d.err
			}
			changed := object{}
			maps.Copy(changed, config)
			if changed[t.Key()] = mustJSON(next); next == "" {
				delete(changed, t.Key())
			}
			return changed, nil
		}}
	if t.Topic != "" {
		w.owner = topicPath(t.Topic)
	}
	return w
}

// setThrottle compares a configuration with a job's throttle, and writes it if they differ.
func (c *commit) setThrottle(ctx context.Context, w api.SetThrottle) (api.Result, error) {
	r, err := c.changeConfig(ctx, throttleChange(&w.Throttle))
	if err != nil || !w.Notify || r.Written || r.Outcome != api.Applied {
		return r, err
	}
	return repeat(pathConfigChanges, func() (api.Result, error) { return c.send(ctx, pathConfigChanges, r, c.s.opNotify(w.Entity())) })
}

// RemoveThrottles removes all throttles of a job without a claim, for when no Baton is active. It returns the number of configurations that
// it has changed. After an error it continues with the others.
func (s *Session) RemoveThrottles(ctx context.Context, j *job.Job) (changed int, err error) {
	if j.OwnRates != nil {
		found, err := s.ReadThrottled(ctx, false)
		if err != nil {
			return 0, err
		}
		j = j.WithOlderRates(found.configs())
	}
	throttles := j.Throttles()
	written, errs := make([]bool, len(throttles)), make([]error, len(throttles))
	err = parallel.Do(ctx, len(throttles), s.cfg.InFlight, func(ctx context.Context, i int) error {
		written[i], errs[i] = s.removeThrottle(ctx, throttleChange(&throttles[i]))
		return ctx.Err()
	})
	for _, w := range written {
		if w {
			changed++
		}
	}
	return changed, errors.Join(append(errs, err)...)
}

func (s *Session) removeThrottle(ctx context.Context, w configChange) (written bool, _ error) {
	path := childPath(pathConfig, w.entity)
	for range maxAttempts + 1 {
		n, err := s.conn.Read(ctx, path)
		if err != nil || w.unaffected(n.Data) {
			return written, err
		}
		config, err := decodeConfig(n.Data)
		if err == nil {
			config, err = w.edit(config, false)
		}
		if err != nil {
			return written, fmt.Errorf("%s: %w", path, err)
		}
		if config == nil {
			return written, nil
		}
		_, err = s.conn.Transact(ctx, "changing "+path, s.opsOfConfig(w.entity, n, encodeConfig(config)))
		switch class := client.Classify(err); {
		case err == nil:
			return true, nil
		case class == client.Unknown:
			written = true
			if err := s.conn.CatchUp(ctx); err != nil {
				return written, err
			}
		case class != client.NotSent && !class.Changed():
			return written, fmt.Errorf("changing %s: %w", path, err)
		}
	}
	return written, fmt.Errorf("changing %s: %w", path, errUnstable)
}
