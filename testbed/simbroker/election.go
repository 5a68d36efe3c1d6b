package simbroker

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/go-zookeeper/zk"
)

// Elected reports that the broker has won or lost the controller election.
type Elected struct {
	Active bool
	Epoch  int32 // of the claim, when Active
}

// runElections takes part in the controller election like a broker's own controller: it watches /controller, claims it if it does not
// exist, and resigns if another controller has it. It only compares ids and does not check whether the holder is registered.
func (s *session) runElections() {
	active, round := &s.p.elected, int64(0)
	for s.p.ctx.Err() == nil {
		holder, changed, err := s.holder()
		mine := err == nil && holder == s.p.opts.ID && s.conn.SessionID() == round
		if active.Load() && (err == nil && !mine) {
			s.p.opts.Election(Elected{})
			active.Store(false)
		}
		if err == nil && holder < 0 {
			session := s.conn.SessionID()
			epoch, claimErr := s.claim()
			if claimErr == nil {
				round = session
				active.Store(true)
				s.p.opts.Election(Elected{Active: true, Epoch: epoch})
			} else if !errors.Is(claimErr, errClaimed) && !s.p.sleep(registerPause) {
				return
			}
			continue
		}
		if err != nil {
			if !s.p.sleep(registerPause) {
				return
			}
			continue
		}
		select {
		case <-changed:
		case <-s.p.ctx.Done():
			return
		}
	}
}

// holder returns the id in /controller, -1 if the znode does not exist, and a watch on it.
func (s *session) holder() (int32, <-chan zk.Event, error) {
	path := s.path("/controller")
	exists, _, watch, err := s.conn.ExistsW(path)
	if err != nil || !exists {
		return -1, watch, err
	}
	data, _, err := s.conn.Get(path)
	if errors.Is(err, zk.ErrNoNode) {
		return -1, watch, nil
	}
	var c struct{ Brokerid *int32 }
	if err == nil && (json.Unmarshal(data, &c) != nil || c.Brokerid == nil) {
		err = fmt.Errorf("/controller: %q", data)
	}
	if err != nil {
		return 0, watch, err
	}
	return *c.Brokerid, watch, nil
}

var errClaimed = errors.New("another controller claimed /controller first")

// claim sends the same multi as Kafka: it creates /controller, and increments /controller_epoch if its version has not changed since it
// was read.
func (s *session) claim() (int32, error) {
	path := s.path("/controller_epoch")
	if err := s.ensure(path, []byte("0")); err != nil {
		return 0, err
	}
	data, stat, err := s.conn.Get(path)
	if err != nil {
		return 0, err
	}
	old, err := strconv.ParseInt(string(data), 10, 32)
	if err != nil {
		return 0, err
	}
	me := fmt.Sprintf(`{"version":2,"brokerid":%d,"timestamp":"%d","kraftControllerEpoch":-1}`, s.p.opts.ID, time.Now().UnixMilli())
	epoch := int32(old) + 1
	_, err = s.conn.Multi(
		&zk.CreateRequest{Path: s.path("/controller"), Data: []byte(me), Acl: s.acl("/controller"), Flags: zk.FlagEphemeral},
		&zk.SetDataRequest{Path: path, Data: []byte(strconv.Itoa(int(epoch))), Version: stat.Version})
	if errors.Is(err, zk.ErrNodeExists) || errors.Is(err, zk.ErrBadVersion) {
		return 0, errClaimed
	}
	return epoch, err
}
