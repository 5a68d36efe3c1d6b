package znode

import (
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"baton/zkstore/jute"
)

type controllerJSON struct {
	Version    int        `json:"version"`
	BrokerID   int32      `json:"brokerid"`
	Timestamp  string     `json:"timestamp"`
	KRaftEpoch int32      `json:"kraftControllerEpoch"`
	Baton      *BatonInfo `json:"baton,omitempty"`
}

func EncodeController(id int32, info BatonInfo, at time.Time) []byte {
	return MustJSON(controllerJSON{2, id, strconv.FormatInt(at.UnixMilli(), 10), -1, &info})
}

// DecodeController decodes /controller. Kafka ignores its version. But a newer controller than all known ones may write something that
// Baton does not understand.
func DecodeController(data []byte, stat jute.Stat) (*Registration, error) {
	d := versioned(data, 1, 2)
	r := &Registration{BrokerID: d.number("brokerid"), Version: stat.Version, Czxid: stat.Czxid, Owner: stat.EphemeralOwner}
	d.expect(r.BrokerID >= 0, "a brokerid of 0 and more, found %d", r.BrokerID)
	r.KRaftEpoch = optional[int32](d, "kraftControllerEpoch", kindInt, -1)
	// An unreadable key must not make a Baton look like a broker, from which the role may be taken.
	if raw, ok := d.Object["baton"]; ok {
		info, err := DecodeBatonInfo(raw)
		d.fail(err)
		r.Baton = &info
	}
	// The timestamp is only shown, so an invalid one is ignored.
	if ms, err := strconv.ParseInt(optional(d.lenient(), "timestamp", kindString, ""), 10, 64); err == nil {
		r.Claimed = time.UnixMilli(ms)
	}
	return decoded(d, r)
}

func DecodeBatonInfo(raw json.RawMessage) (BatonInfo, error) {
	d := newDecoder(raw)
	if d.err != nil {
		return BatonInfo{}, fmt.Errorf("key \"baton\": %w", d.err)
	}
	return decoded(d, d.batonInfo())
}

func (d *decoder) batonInfo() BatonInfo {
	return BatonInfo{Name: d.text("name"), Version: optional(d, "version", kindString, "")}
}

func DecodeEpoch(data []byte) (int32, error) {
	n, err := strconv.ParseInt(string(data), 10, 32)
	if err != nil || n < 0 {
		return 0, fmt.Errorf("expected a decimal integer of 0 and more, found %s", Excerpt(data))
	}
	return int32(n), nil
}

type memberJSON struct {
	BatonInfo
	Mode string `json:"mode"`
	Host string `json:"host"`
	PID  int    `json:"pid"`

	Admin         string       `json:"admin,omitempty"`
	AdminProtocol string       `json:"adminProtocol,omitempty"` // absent: http
	Endpoint      string       `json:"endpoint,omitempty"`
	Answers       bool         `json:"answers,omitempty"`
	Requests      bool         `json:"requests,omitempty"`
	Reach         *Reach       `json:"reach,omitempty"`
	Socket        string       `json:"socket,omitempty"`
	Crashes       bool         `json:"crashes,omitempty"`
	Listeners     string       `json:"listeners,omitempty"`
	PublicKey     string       `json:"publicKey,omitempty"`
	Backup        MemberBackup `json:"backup,omitzero"`
}

// EncodeMember always sets answers, requests and crashes. Release 1.0.0 takes a Baton without these keys for one that lacks the features.
func EncodeMember(m Member) []byte {
	return MustJSON(memberJSON{m.BatonInfo, m.Mode, m.Host, m.PID, m.Admin, m.AdminProtocol, m.Endpoint, true, true, m.Reach,
		m.Socket, true, m.Listeners, m.PublicKey, m.Backup})
}

func DecodeMember(data []byte) (Member, error) {
	d := newDecoder(data)
	reach, _ := field[*Reach](d.lenient(), "reach", kindObject) // the member takes part even if it is invalid
	backup, _ := field[MemberBackup](d.lenient(), "backup", kindObject)
	return decoded(d, Member{
		BatonInfo:     d.batonInfo(),
		Mode:          optional(d, "mode", kindString, ""),
		Host:          optional(d, "host", kindString, ""),
		PID:           optional(d, "pid", "an integer", 0),
		Admin:         optional(d, "admin", kindString, ""),
		AdminProtocol: optional(d, "adminProtocol", kindString, ""),
		Socket:        optional(d.lenient(), "socket", kindString, ""),
		Listeners:     optional(d.lenient(), "listeners", kindString, ""),
		PublicKey:     optional(d.lenient(), "publicKey", kindString, ""),
		Backup:        backup,
		Endpoint:      optional(d, "endpoint", kindString, ""),
		Reach:         reach,
	})
}

// idJSON is the content of /baton/ids/<id>.
type idJSON struct {
	BatonInfo
	// Proven: a Baton has checked that the id does not belong to a broker. Older releases do not write the key.
	Proven bool `json:"proven,omitempty"`
}

func EncodeID(info BatonInfo) []byte { return MustJSON(idJSON{info, true}) }

// checkID checks the content of /baton/ids/<id>. It may be empty, because the name has all that is needed.
func checkID(data []byte) error {
	if len(data) == 0 {
		return nil
	}
	d := newDecoder(data)
	d.batonInfo()
	return d.err
}

func IsProven(data []byte) bool { return string(newDecoder(data).Object["proven"]) == "true" }

// decodeHold decodes a hold. Any content is a hold: an error forbids claiming, too.
func decodeHold(data []byte) (*Hold, error) {
	d, h := versioned(data, 1, 1), &Hold{}
	d.expect(json.Unmarshal(data, h) == nil, "who, when and why, found %s", Excerpt(data))
	return decoded(d, h)
}

func decodeHandover(data []byte, version int32) (*Handover, error) {
	d := versioned(data, 1, 1)
	h := &Handover{From: d.number("from"), To: d.number("to"), Version: version}
	d.expect(json.Unmarshal(data, h) == nil, "from, to, when and consent, found %s", Excerpt(data))
	return decoded(d, h)
}
