package zkstore

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"baton/internal/ordered"
	"baton/internal/parallel"
	"baton/zkstore/internal/client"
)

// rolePaths are the znodes of a RoleView, besides the children of /baton/members.
var rolePaths = []string{pathController, pathControllerEpoch, pathHold, pathHandover, pathMigration, pathBatonMembers}

// rolePath reports whether a change of the path changes the view.
func rolePath(path string) bool {
	return slices.Contains(rolePaths, path) || strings.HasPrefix(path, pathBatonMembers+"/")
}

// ReadRole reads everything that decides which controller is active and which may claim.
func (s *Session) ReadRole(ctx context.Context) (RoleView, error) {
	return s.readRole(ctx, s.conn.Read, s.children)
}

// readRole reads with the given functions, which may set watches.
func (s *Session) readRole(ctx context.Context, get getter, list func(context.Context, string) ([]string, error)) (RoleView, error) {
	// The epoch is read first. Every claim changes it. So a claim from this view fails if another one came after this read, even if
	// /controller below belongs to the newer controller and its version equals that of the older one's. For a claim that has not raised
	// the epoch yet, see opsToReplace.
	epochNode, err := get(ctx, pathControllerEpoch)
	if err != nil {
		return RoleView{}, err
	}
	v := RoleView{EpochVersion: -1, Bad: map[string]string{}}
	paths := []string{pathController, pathHold, pathHandover, pathMigration}
	var names []string
	var nodes, members []znode
	var directory znode // it exists only if listing the members is forbidden
	getOwn := func(ctx context.Context, path string) (znode, error) {
		if ownZnode(path) == nil {
			return get(ctx, path)
		}
		return client.OrRefused(get(ctx, path))
	}
	err = parallel.Do(ctx, 3, 3, func(ctx context.Context, i int) (err error) {
		switch i {
		case 0:
			nodes, err = parallel.Collect(ctx, len(paths), paths, getOwn)
		case 1:
			v.Protection, v.Remedy, err = s.readProtection(ctx)
		default:
			names, err = list(ctx, pathBatonMembers)
			if directory, err = client.OrRefused(znode{}, err); err == nil {
				members, err = s.getAll(ctx, childPaths(pathBatonMembers, names), get)
			}
		}
		return err
	})
	if err != nil {
		return RoleView{}, err
	}
	v.add(pathControllerEpoch, epochNode)
	v.add(pathBatonMembers, directory)
	for i, n := range nodes {
		v.add(paths[i], n)
	}
	for i, n := range members {
		v.add(childPath(pathBatonMembers, names[i]), n)
	}
	v.Migration = v.ActiveMigration()
	slices.SortFunc(v.Members, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return v, nil
}

// add decodes a znode. An unreadable controller or hold still counts as one: nil would mean that there is none.
func (v *RoleView) add(path string, n znode) {
	if !n.Exists {
		return
	}
	var err error
	switch path {
	case pathControllerEpoch:
		v.EpochVersion = n.Stat.Version
		v.Epoch, err = decodeEpoch(n.Data)
	case pathController:
		if v.Controller, err = decodeController(n.Data, n.Stat); err != nil {
			v.Controller = &Registration{BrokerID: -1, KRaftEpoch: -1, Version: n.Stat.Version, Czxid: n.Stat.Czxid, Owner: n.Stat.EphemeralOwner}
		}
	case pathHold:
		if v.Hold, err = decodeHold(n.Data); err != nil {
			v.Hold = &Hold{Why: "the content of " + pathHold + " is unreadable"}
		}
	case pathHandover:
		v.Handover, err = decodeHandover(n.Data, n.Stat.Version)
	case pathMigration:
		if v.KRaft, err = decodeMigration(n.Data); err == nil {
			v.KRaft.Version = n.Stat.Version
		}
	default:
		err = v.addMember(lastElement(path), n)
	}
	switch {
	case err == nil:
	case ownZnode(path) != nil:
		v.Bad[path] = (&unreadableError{path, cmp.Or(n.Refused, err)}).reason()
	default:
		v.Bad[path] = err.Error()
	}
}

func (v *RoleView) addMember(name string, n znode) error {
	m, err := decodeMember(n.Data)
	if err != nil {
		return err
	}
	id, ok := parseID(name)
	if !ok {
		return errors.New(notABatonID(name))
	}
	m.ID, m.Owner = id, n.Stat.EphemeralOwner
	v.Members = append(v.Members, m)
	return nil
}

// HasAllMembers reports whether the registration of each Baton could be read.
func (v *RoleView) HasAllMembers() bool {
	return !slices.ContainsFunc(ordered.Keys(v.Bad), func(path string) bool {
		return path == pathBatonMembers || isBelow(path, pathBatonMembers)
	})
}
