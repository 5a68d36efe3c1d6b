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
	"baton/zkstore/znode"
)

// throttleChange is the change of a configuration that gives it a job's throttle, and changes nothing else.
func throttleChange(t *job.Throttle) configChange {
	w := configChange{entity: t.Entity(), throttle: true,
		unaffected: func(data []byte) bool { return t.Removes() && !bytes.Contains(data, []byte(t.Key())) },
		edit: func(config znode.Object, _ bool) (znode.Object, error) {
			value, err := config.Text(t.Key())
			next := t.Apply(value)
			if err != nil || next == value {
				return nil, err
			}
			changed := znode.Object{}
			maps.Copy(changed, config)
			if changed[t.Key()] = znode.MustJSON(next); next == "" {
				delete(changed, t.Key())
			}
			return changed, nil
		}}
	if t.Topic != "" {
		w.owner = znode.TopicPath(t.Topic)
	}
	return w
}

// setThrottle compares a configuration with a job's throttle, and writes it if they differ.
func (c *commit) setThrottle(ctx context.Context, w api.SetThrottle) (api.Result, error) {
	r, err := c.changeConfig(ctx, throttleChange(&w.Throttle))
	if err != nil || !w.Notify || r.Written || r.Outcome != api.Applied {
		return r, err
	}
	return repeat(znode.PathConfigChanges, func() (api.Result, error) {
		return c.send(ctx, znode.PathConfigChanges, r, c.s.Configs.opNotify(w.Entity()))
	})
}

// RemoveThrottles removes all throttles of a job without a claim, for when no Baton is active. It returns the number of configurations that
// it has changed. After an error it continues with the others.
func (cs *Configs) RemoveThrottles(ctx context.Context, j *job.Job) (changed int, err error) {
	if j.OwnRates != nil {
		found, err := cs.ReadThrottled(ctx, false)
		if err != nil {
			return 0, err
		}
		j = j.WithOlderRates(found.configs())
	}
	throttles := j.Throttles()
	written, errs := make([]bool, len(throttles)), make([]error, len(throttles))
	err = parallel.Do(ctx, len(throttles), cs.tree.InFlight, func(ctx context.Context, i int) error {
		written[i], errs[i] = cs.removeThrottle(ctx, throttleChange(&throttles[i]))
		return ctx.Err()
	})
	for _, w := range written {
		if w {
			changed++
		}
	}
	return changed, errors.Join(append(errs, err)...)
}

func (cs *Configs) removeThrottle(ctx context.Context, w configChange) (written bool, _ error) {
	path := znode.ChildPath(znode.PathConfig, w.entity)
	for range maxAttempts + 1 {
		n, err := cs.tree.Conn.Read(ctx, path)
		if err != nil || w.unaffected(n.Data) {
			return written, err
		}
		config, err := znode.DecodeConfig(n.Data)
		if err == nil {
			config, err = w.edit(config, false)
		}
		if err != nil {
			return written, fmt.Errorf("%s: %w", path, err)
		}
		if config == nil {
			return written, nil
		}
		_, err = cs.tree.Conn.Transact(ctx, "changing "+path, cs.opsOfConfig(w.entity, n, znode.EncodeConfig(config)))
		switch class := client.Classify(err); {
		case err == nil:
			return true, nil
		case class == client.Unknown:
			written = true
			if err := cs.tree.Conn.CatchUp(ctx); err != nil {
				return written, err
			}
		case class != client.NotSent && !class.Changed():
			return written, fmt.Errorf("changing %s: %w", path, err)
		}
	}
	return written, fmt.Errorf("changing %s: %w", path, errUnstable)
}
