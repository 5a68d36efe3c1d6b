package zkstore

import (
	"context"
	"slices"
	"strings"

	"baton/controller/api"
	"baton/internal/ordered"
	"baton/internal/parallel"
	"baton/zkstore/internal/client"
	"baton/zkstore/znode"
)

// Quotas are not watched one by one, because there may be as many as users. Tools that change a quota create a notification under
// /config/changes, which brokers watch, too. Notifications stay for a quarter of an hour, so a session that lives misses none.

// quotaSlice is how many entities are read before other pending reads.
const quotaSlice = 512

// quotaRead is the delivered quota of an entity.
type quotaRead struct {
	limited bool
	rate    float64
	bad     string
}

// quotaChanges queues the entities named by new notifications for reading, or all entities the first time. It always queues the
// unreadable ones.
func (r *runner) quotaChanges(ctx context.Context) (changed bool, err error) {
	names, err := r.st.s.conn.WatchList(ctx, znode.PathConfigChanges)
	if err != nil {
		return false, err
	}
	last := &r.st.delivered
	first := last.changes == nil
	unread := slices.DeleteFunc(slices.Clone(names), func(name string) bool { _, known := last.changes[name]; return known })
	seen := make(map[string]string, len(names))
	for _, name := range names {
		seen[name] = last.changes[name]
	}
	if first {
		r.quotas[znode.PathUserConfigs], r.quotas[znode.PathClientConfigs] = true, true
	} else if err := r.readChanges(ctx, unread, seen); err != nil {
		return false, err
	}
	for path, q := range last.quotas {
		if q.bad != "" {
			r.quotas[path] = true
		}
	}
	changed = len(unread) > 0 && !first
	if badNow := badChanges(seen); !slices.Equal(badNow, badChanges(last.changes)) {
		r.quotas[""] = true // delivers the unreadable notifications even if no quota has changed
	}
	if r.throttles.followed && len(seen) != len(last.changes) {
		r.sink(api.NotificationsCounted{Count: len(seen)})
	}
	last.changes = seen
	return changed, nil
}

// readChanges reads notifications, queues the quotas that they name, and records their errors in seen. It delivers the other entities,
// whose throttles a job compares again.
func (r *runner) readChanges(ctx context.Context, names []string, seen map[string]string) error {
	nodes, err := r.st.s.tree.GetAll(ctx, znode.ChildPaths(znode.PathConfigChanges, names), r.st.s.conn.Read)
	if err != nil {
		return err
	}
	var others api.ConfigsChanged
	for i, n := range nodes {
		entity, err := znode.Content(n, znode.DecodeConfigChange)
		seen[names[i]] = znode.ErrorText(err)
		if path := znode.ChildPath(znode.PathConfig, entity); isQuotaPath(path) {
			r.quotas[path] = true
		} else if entity != "" && r.st.delivered.hasJob() {
			others.Entities = append(others.Entities, entity)
			r.throttles.add(entity)
		}
	}
	if len(others.Entities) > 0 {
		r.sink(others)
	}
	return nil
}

func badChanges(changes map[string]string) (out []api.Bad) {
	for _, name := range ordered.Keys(changes) {
		if changes[name] != "" {
			out = append(out, api.Bad{Path: znode.ChildPath(znode.PathConfigChanges, name), Reason: changes[name]})
		}
	}
	return out
}

func isQuotaPath(path string) bool {
	return strings.HasPrefix(path, znode.PathUserConfigs+"/") || strings.HasPrefix(path, znode.PathClientConfigs+"/")
}

// readQuotas reads some of the waiting entities.
func (r *runner) readQuotas(ctx context.Context) error {
	if len(r.quotas) == 0 {
		return nil
	}
	paths := ordered.Keys(r.quotas)
	paths = paths[:min(len(paths), quotaSlice)]
	reads, below := make([]quotaRead, len(paths)), make([][]string, len(paths))
	err := parallel.Do(ctx, len(paths), r.st.s.cfg.reads(), func(ctx context.Context, i int) (err error) {
		reads[i], below[i], err = r.readQuota(ctx, paths[i])
		return err
	})
	if err != nil {
		return err
	}
	var ev api.QuotasChanged
	last := &r.st.delivered
	deliver := r.quotas[""]
	for i, path := range paths {
		delete(r.quotas, path)
		for _, found := range below[i] {
			r.quotas[found] = true
		}
		old, now := last.quotas[path], reads[i]
		if old == now {
			continue
		}
		deliver = true
		if now.bad == "" {
			// An entity with an invalid path is always unreadable, so this one has a valid path.
			if entity, err := znode.QuotaEntity(path); err == nil && (old.limited != now.limited || old.rate != now.rate) {
				read := api.QuotaRead{Entity: entity}
				if now.limited {
					read.Rate = &now.rate
				}
				ev.Read = append(ev.Read, read)
			}
		} else {
			now.limited, now.rate = old.limited, old.rate // the last valid quota stays in force
		}
		if last.quotas[path] = now; now == (quotaRead{}) {
			delete(last.quotas, path)
		}
	}
	if !deliver {
		return nil
	}
	ev.Bad = badChanges(last.changes)
	for _, path := range ordered.Keys(last.quotas) {
		if bad := last.quotas[path].bad; bad != "" {
			ev.Bad = append(ev.Bad, api.Bad{Path: path, Reason: bad})
		}
	}
	r.sink(ev)
	return nil
}

// readQuota reads one entity, or a directory of entities, and lists the entities below it. ACLs may forbid reading users, because
// their credentials are in the same znodes.
func (r *runner) readQuota(ctx context.Context, path string) (q quotaRead, below []string, err error) {
	dir := path
	switch path {
	case "":
		return q, nil, nil
	case znode.PathUserConfigs, znode.PathClientConfigs:
	default:
		if _, err := znode.QuotaEntity(path); err != nil {
			return quotaRead{bad: err.Error()}, nil, nil
		}
		n, err := r.st.s.conn.Read(ctx, path)
		if err == nil && n.Exists {
			q = decodeQuota(n.Data)
		}
		if err != nil || n.Stat.NumChildren == 0 {
			return q.orRefused(err), nil, client.Unless(client.Refused, err)
		}
		dir += "/clients"
	}
	names, err := r.st.s.tree.Children(ctx, dir)
	for _, name := range names {
		below = append(below, znode.ChildPath(dir, name))
	}
	return q.orRefused(err), below, client.Unless(client.Refused, err)
}

// orRefused adds the error of a read that is not allowed.
func (q quotaRead) orRefused(err error) quotaRead {
	if client.Classify(err) == client.Refused {
		q.bad = err.Error()
	}
	return q
}

func decodeQuota(data []byte) quotaRead {
	rate, err := znode.DecodeMutationRate(data)
	if rate == nil {
		return quotaRead{bad: znode.ErrorText(err)}
	}
	return quotaRead{limited: true, rate: *rate}
}
