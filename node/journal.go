package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"

	"baton/admin"
	"baton/internal/parallel"
	"baton/internal/sleep"
	"baton/journal"
	"baton/journal/entry"
	"baton/zkstore"
)

// ServedAt sets the address of the admin endpoints. Call it before Run. Other Batons copy our journal from this address.
func (n *Node) ServedAt(addr string) { n.adminAt = published(addr) }

// ServedOverTLS says that the admin endpoints use TLS, and how to connect to those of other Batons. Call it before Run.
func (n *Node) ServedOverTLS(secure admin.Secure) { n.peerTLS = secure }

// https is the AdminProtocol of Batons whose admin endpoints use TLS.
const https = "https"

func (n *Node) adminProtocol() string {
	if n.peerTLS == nil {
		return ""
	}
	return https
}

// published returns the address that other hosts can connect to: the host's name if the listener is bound to all addresses.
func published(addr string) string {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return ""
	}
	if ip, err := netip.ParseAddr(host); host == "" || err == nil && ip.IsUnspecified() {
		if host, err = os.Hostname(); err != nil {
			return ""
		}
	}
	return net.JoinHostPort(host, port)
}

// recordRole adds a change of the active controller to the journal, if this Baton was involved.
func (n *Node) recordRole(epoch int32, format string, args ...any) {
	n.journal.Add(epoch, entry.Entry{Kind: entry.Role, Text: fmt.Sprintf(format, args...)})
}

// recordCommand adds an operator's command and its result to the journal.
func (n *Node) recordCommand(what string, req admin.Request, begun time.Time, err error) {
	e := entry.Entry{Kind: entry.Command, Text: what, Who: req.Who, Why: req.Why, MS: time.Since(begun).Milliseconds()}
	if err != nil {
		e.Error = err.Error()
	}
	n.journal.Add(0, e)
}

const (
	// peerTimeout is how long another Baton may take to start its reply.
	peerTimeout = 10 * time.Second
	// copyAgain is the pause after a failed copy.
	copyAgain = 5 * time.Second
)

// peer returns a client for the admin endpoints of another Baton, or why it cannot be reached.
func (n *Node) peer(m zkstore.Member) (*admin.Peer, error) {
	host, _, err := net.SplitHostPort(m.Admin)
	if err != nil {
		return nil, errors.New("it has no admin.listener")
	}
	here, _ := os.Hostname()
	if ip, err := netip.ParseAddr(host); err == nil && ip.IsLoopback() && m.Host != here {
		return nil, fmt.Errorf("its admin.listener is %s, which only its own host %s can reach", m.Admin, m.Host)
	}
	dial := n.network.Dial
	switch {
	case m.AdminProtocol == https && n.peerTLS == nil:
		return nil, errors.New("its admin.listener uses TLS; set admin.security.protocol=SSL for this Baton, too")
	case m.AdminProtocol == https:
		dial = func(ctx context.Context, addr string) (net.Conn, error) {
			return admin.DialTLS(ctx, addr, n.network.Dial, n.peerTLS)
		}
	case m.AdminProtocol != "" && m.AdminProtocol != "http":
		return nil, fmt.Errorf("its admin.listener uses the unknown protocol %q", m.AdminProtocol)
	}
	return admin.NewPeer(m.Admin, dial, peerTimeout), nil
}

// location is the host of a Baton, with the option of the commands that connects to it from other hosts.
func location(m zkstore.Member) string {
	host, _, err := net.SplitHostPort(m.Admin)
	if ip, _ := netip.ParseAddr(host); err != nil || m.AdminProtocol != https || ip.IsLoopback() {
		return m.Host
	}
	return m.Host + " (--address https://" + m.Admin + ")"
}

func label(m zkstore.Member) string { return fmt.Sprintf("Baton %d (%s)", m.ID, m.Name) }

// others returns the other running Batons. known is false without a session.
func (n *Node) others() (others []zkstore.Member, known bool) {
	n.role.mu.Lock()
	defer n.role.mu.Unlock()
	for _, m := range n.role.view.Members {
		if m.ID != n.id() {
			others = append(others, m)
		}
	}
	return others, n.role.viewSeen
}

// History implements admin.Node.
func (n *Node) History(ctx context.Context, f entry.Filter, local bool) (entry.Answer, error) {
	own, err := n.journal.Select(ctx, f)
	if local {
		return own, err
	}
	answers := []entry.Answer{own}
	if err != nil {
		answers[0] = entry.Answer{Unreached: []string{fmt.Sprintf("Baton %d, which received the request: %v", n.id(), err)}}
	}
	others, known := n.others()
	if !known {
		answers = append(answers, entry.Answer{Unreached: []string{"other Batons: unknown while ZooKeeper is offline"}})
	}
	asked := make([]entry.Answer, len(others))
	parallel.For(len(others), len(others), func(i int) {
		p, err := n.peer(others[i])
		if err == nil {
			asked[i], err = p.History(ctx, f)
		}
		if err != nil {
			asked[i] = entry.Answer{Unreached: []string{label(others[i]) + ": " + err.Error()}}
		}
	})
	a := entry.Merge(f, append(answers, asked...)...)
	if known {
		a.Gone = n.offlineJournals(a.Journals, others)
	}
	return a, ctx.Err()
}

// Events implements admin.EventReader. This Baton has copies of the other Batons' journals. If its own journal is off, it asks another Baton.
func (n *Node) Events(ctx context.Context, f entry.Filter, local bool) (entry.EventList, error) {
	list, err := n.journal.Events(ctx, f)
	if local {
		return list, err
	}
	others, known := n.others()
	for _, m := range others {
		if !errors.Is(err, journal.ErrOff) {
			break
		}
		if p, peerErr := n.peer(m); peerErr == nil {
			if l, peerErr := p.Events(ctx, f); peerErr == nil {
				list, err = l, nil
			}
		}
	}
	if err != nil {
		return list, err
	}
	if !known {
		list.Unreached = append(list.Unreached, "other Batons: unknown while ZooKeeper is offline")
		return list, nil
	}
	list.Unreached = append(list.Unreached, n.uncopied.list(others)...)
	list.Gone = n.offlineJournals(list.Journals, others)
	return list, nil
}

// offlineJournals describes, for each Baton that is not running, how much of its journal is available.
func (n *Node) offlineJournals(journals []entry.Holding, others []zkstore.Member) []string {
	running := map[int32]bool{n.id(): true}
	for _, m := range others {
		running[m.ID] = true
	}
	newest := map[int32]entry.Holding{}
	for _, h := range journals {
		if o, err := journal.ParseOrigin(h.Origin); err == nil && !running[o.Baton] && len(h.Ranges) > 0 && h.LastAt.After(newest[o.Baton].LastAt) {
			newest[o.Baton] = h
		}
	}
	out := []string{}
	for _, id := range slices.Sorted(maps.Keys(newest)) {
		h := newest[id]
		out = append(out, fmt.Sprintf("Baton %d is not running; its journal is known up to entry %d, %s", id, h.Ranges[len(h.Ranges)-1][1],
			h.LastAt.UTC().Format(time.RFC3339Nano)))
	}
	return out
}

// Journals implements admin.Node.
func (n *Node) Journals() ([]entry.Info, error) { return n.journal.Journals() }

// StreamJournal implements admin.Node.
func (n *Node) StreamJournal(ctx context.Context, w io.Writer, flush func() error, origin string, from uint64) error {
	return n.journal.Stream(ctx, w, flush, origin, from)
}

// copyJournals copies the journals of all other running Batons until ctx ends.
func (n *Node) copyJournals(ctx context.Context) {
	if _, err := n.journal.Journals(); errors.Is(err, journal.ErrOff) {
		return
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	copying := map[int32]context.CancelFunc{}
	at := map[int32]zkstore.Member{}
	for {
		n.role.mu.Lock()
		changed := n.role.changed
		n.role.mu.Unlock()
		others, known := n.others()
		for id, stop := range copying {
			if i := slices.IndexFunc(others, func(m zkstore.Member) bool { return m.ID == id }); known && (i < 0 || !sameJournal(others[i], at[id])) {
				stop()
				delete(copying, id)
				n.setUncopied(at[id], nil)
			}
		}
		for _, m := range others {
			if copying[m.ID] != nil {
				continue
			}
			one, stop := context.WithCancel(ctx)
			copying[m.ID], at[m.ID] = stop, m
			room := n.journal.Room() / int64(len(others))
			wg.Go(func() {
				defer stop()
				n.keepCopying(one, m, room)
			})
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return // the contexts of the copies end with it
		}
	}
}

// sameJournal reports whether two registrations of a Baton are of the same process, at the same address. Their other fields change, for example when
// a broker is lost. To restart the copy then would read both journals in the middle of the failover.
func sameJournal(a, b zkstore.Member) bool {
	return a.Owner == b.Owner && a.Host == b.Host && a.PID == b.PID && a.Admin == b.Admin && a.AdminProtocol == b.AdminProtocol
}

// errNothingWritten means that a Baton has written no journal since it started, because it was not active. That is normal.
var errNothingWritten = errors.New("its journal is empty")

// keepCopying copies the journal of one Baton until ctx ends.
func (n *Node) keepCopying(ctx context.Context, m zkstore.Member, room int64) {
	for ctx.Err() == nil {
		p, err := n.peer(m)
		if err == nil {
			err = n.copyFrom(ctx, p, m, room, func() { n.setUncopied(m, nil) })
		}
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			err = errors.New("the stream has ended")
		}
		if !errors.Is(err, errNothingWritten) {
			n.setUncopied(m, err)
		}
		sleep.For(ctx, copyAgain)
	}
}

// copyFrom copies the journals that a Baton has written: those of its earlier processes, as many of the newest as fit into room, and then
// the current one until the stream ends.
func (n *Node) copyFrom(ctx context.Context, p *admin.Peer, m zkstore.Member, room int64, onSuccess func()) error {
	infos, err := p.Journals(ctx)
	if err != nil {
		return err
	}
	infos = slices.DeleteFunc(infos, func(i entry.Info) bool { return !strings.HasPrefix(i.Origin, fmt.Sprintf("%d-", m.ID)) })
	for i := len(infos) - 1; i >= 0; i-- {
		if room -= infos[i].Bytes; room < 0 && !infos[i].Live {
			infos = infos[i+1:]
			break
		}
	}
	for _, i := range infos {
		if i.Live {
			onSuccess()
		}
		if err := n.copyOne(ctx, p, i); err != nil {
			return fmt.Errorf("%s: %w", i.Origin, err)
		}
	}
	if !slices.ContainsFunc(infos, func(i entry.Info) bool { return i.Live }) {
		onSuccess()
		return errNothingWritten
	}
	return nil
}

// copyOne appends the entries of a journal that the copy lacks. For a Baton's current journal, it returns when the stream ends.
func (n *Node) copyOne(ctx context.Context, p *admin.Peer, i entry.Info) error {
	c, err := n.journal.Copy(i.Origin)
	if err != nil {
		return err
	}
	defer c.Close() //nolint:errcheck // Add has returned any error
	if !i.Live && c.Last() >= i.Last {
		return nil
	}
	r, err := p.Stream(ctx, i.Origin, c.Last()+1)
	if err != nil {
		return err
	}
	defer r.Close() //nolint:errcheck // read only
	return c.Add(r)
}

// copyErrors are the Batons whose journals cannot be copied. Each is logged once.
type copyErrors struct {
	mu  sync.Mutex
	why map[int32]string
}

// list describes why the journals of these Batons are not copied.
func (t *copyErrors) list(ms []zkstore.Member) (out []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, m := range ms {
		if why := t.why[m.ID]; why != "" {
			out = append(out, label(m)+": "+why)
		}
	}
	return out
}

// setUncopied records why a Baton's journal cannot be copied; nil: it can. Only the first error in a row is logged.
func (n *Node) setUncopied(m zkstore.Member, err error) {
	t := &n.uncopied
	t.mu.Lock()
	defer t.mu.Unlock()
	if err != nil && t.why[m.ID] == "" {
		n.log.Warn("cannot copy another Baton's journal, retrying", zap.String("baton", label(m)), zap.Error(err))
	}
	if err == nil {
		delete(t.why, m.ID)
	} else {
		t.why[m.ID] = err.Error()
	}
	n.metrics.Journal().Uncopied(len(t.why))
}
