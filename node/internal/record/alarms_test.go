package record

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"baton/admin"
	"baton/controller/api"
	"baton/node/internal/process/processtest"
	"baton/partition"
)

// An alarm about an offline partition is removed when the partition has a leader. Other alarms of the partition are kept.
func TestAlarmsOfOfflinePartitionsEnd(t *testing.T) {
	a := NewAlarms(processtest.New(t).Env)
	id, other := partition.ID{Topic: "t"}, partition.ID{Topic: "t", Number: 1}
	a.Raise(OfNote(api.Note{Text: "t-0 has no leader", Partition: id, Offline: true}))
	a.Raise(OfNote(api.Note{Text: "t-1 has no leader", Partition: other, Offline: true}))
	a.Raise(OfNote(api.Note{Text: "t-0 has lost records", Partition: id}))
	a.EndOffline(func(p partition.ID) bool { return p == id })
	var left []string
	for _, one := range a.List() {
		left = append(left, one.Text)
	}
	if fmt.Sprint(left) != "[t-1 has no leader t-0 has lost records]" {
		t.Errorf("alarms: %q", left)
	}
}

func TestEveryAlarmIsCountedAndLogged(t *testing.T) {
	p := processtest.New(t)
	a := NewAlarms(p.Env)
	for cause := Lasting; cause <= Reported; cause++ {
		a.Raise(Alarm{Text: "the text", Cause: cause})
		if want := int(cause) + 1; p.Metric("baton_alarms_total", "alarm") != float64(want) || p.Logged("the text") != want || len(a.List()) != want {
			t.Errorf("cause %d: %v counted, %d logged, %+v", cause, p.Metric("baton_alarms_total"), p.Logged("the text"), a.List())
		}
	}
	a.Raise(OfNote(api.Note{Kind: api.NoteBad}))
	a.Raise(Alarm{Message: "its own line"})
	if p.Metric("baton_alarms_total", string(api.NoteBad)) != 1 || p.Logged("its own line") != 1 {
		t.Error("the kind or the message is ignored")
	}
}

// An alarm that repeats does not push others out of the status.
func TestARepeatedAlarmIsShownOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, first := processtest.New(t), time.Now()
		a := NewAlarms(p.Env)
		a.Raise(Alarm{Text: "often"})
		a.Raise(Alarm{Text: "once"})
		for range maxAlarms {
			time.Sleep(time.Second)
			a.Raise(Alarm{Text: "often"})
		}
		want := []admin.Alarm{{When: first, Text: "once"}, {When: time.Now(), Text: "often", Count: maxAlarms + 1, First: first}}
		if got := a.List(); !slices.Equal(got, want) || p.Metric("baton_alarms_total") != maxAlarms+2 {
			t.Errorf("%+v, %v counted", got, p.Metric("baton_alarms_total"))
		}
		for i := range maxAlarms - 1 {
			a.Raise(Alarm{Text: fmt.Sprint(i)})
		}
		if got := a.List(); len(got) != maxAlarms || got[0].Text != "often" {
			t.Errorf("%d alarms, the oldest is %+v", len(got), got[0])
		}
	})
}

// The verdict shows only the alarms whose cause it does not find by itself.
func TestAlarmsInTheVerdict(t *testing.T) {
	a := NewAlarms(processtest.New(t).Env)
	for _, one := range []Alarm{{Text: "lasting"}, {Text: "denied", Cause: Denied}, {Text: "keytab", Cause: Kerberos}, {Text: "kdc", Cause: Kerberos},
		{Text: "received", Cause: Received}, {Text: "refused", Cause: Refused}, {Text: "abstained", Cause: Abstained},
		{Text: "connections", Cause: Connections}, OfNote(api.Note{Text: "offline", Offline: true}),
		OfNote(api.Note{Text: "stuck", Stuck: true}), OfNote(api.Note{Text: "bad", Kind: api.NoteBad})} {
		a.Raise(one)
	}
	a.End(Kerberos, "keytab")
	for active, want := range map[bool]string{true: "lasting denied keytab received", false: "lasting denied keytab received refused abstained"} {
		var got []string
		for _, one := range a.ForVerdict(active) {
			got = append(got, one.Text)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("active %v: %q", active, got)
		}
	}
}
