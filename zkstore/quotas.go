package zkstore

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"baton/cluster/quota"
	"baton/controller/api"
	"baton/internal/ordered"
	"baton/internal/parallel"
	"baton/zkstore/internal/client"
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
	names, err := r.st.s.conn.WatchList(ctx, pathConfigChanges)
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
		r.quotas[pathUserConfigs], r.quotas[pathClientConfigs] = true, true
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
	nodes, err := r.st.s.getAll(ctx, childPaths(pathConfigChanges, names), r.st.s.conn.Read)
	if err != nil {
		return err
	}
	var others api.ConfigsChanged
	for i, n := range nodes {
		entity, err := content(n, decodeConfigChange)
		seen[names[i]] = errorText(err)
		if path := childPath(pathConfig, entity); isQuotaPath(path) {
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
			out = append(out, api.Bad{Path: childPath(pathConfigChanges, name), Reason: changes[name]})
		}
	}
	return out
}

func isQuotaPath(path string) bool {
	return strings.HasPrefix(path, pathUserConfigs+"/") || strings.HasPrefix(path, pathClientConfigs+"/")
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
			if entity, err := quotaEntity(path); err == nil && (old.limited != now.limited || old.rate != now.rate) {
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
	case pathUserConfigs, pathClientConfigs:
	default:
		if _, err := quotaEntity(path); err != nil {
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
	names, err := r.st.s.children(ctx, dir)
	for _, name := range names {
		below = append(below, childPath(dir, name))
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

// quotaEntity parses a znode's path: users/U, users/U/clients/C or clients/C below /config. Names are URL-encoded, except <default>.
func quotaEntity(path string) (e quota.Entity, err error) {
	parts := strings.Split(strings.TrimPrefix(path, pathConfig+"/"), "/")
	scope := func(name string) (s quota.Scope) {
		if name == "<default>" {
			return quota.Scope{Kind: quota.Default}
		}
		text, e := url.QueryUnescape(name)
		if e != nil || text == "" {
			err = fmt.Errorf("expected a URL-encoded name, found %s", excerpt([]byte(name)))
		}
		return quota.NamedScope(text)
	}
	switch {
	case len(parts) == 2 && parts[0] == "users":
		e.User = scope(parts[1])
	case len(parts) == 2 && parts[0] == "clients":
		e.Client = scope(parts[1])
	case len(parts) == 4 && parts[0] == "users" && parts[2] == "clients":
		e.User, e.Client = scope(parts[1]), scope(parts[3])
	default:
		err = fmt.Errorf("expected users/U, users/U/clients/C or clients/C below %s, found %s", pathConfig, excerpt([]byte(path)))
	}
	return e, err
}

// decodeConfigChange returns the changed entity as a path below /config. Brokers and tools before 0.10.1 write version 1.
func decodeConfigChange(data []byte) (string, error) {
	d := newDecoder(data)
	version := d.number("version")
	d.expect(version == 1 || version == 2, "version 1 or 2, found %d", version)
	if version == 1 {
		return decoded(d, d.text("entity_type")+"/"+d.text("entity_name"))
	}
	return decoded(d, d.text("entity_path"))
}
