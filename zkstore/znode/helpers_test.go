package znode

import (
	"strconv"

	"baton/epoch"
	"baton/isr"
	"baton/partition"
)

func stateOf(leader int32, version int32, set ...int32) partition.State {
	return partition.State{ControllerEpoch: 5, LeaderAndISR: isr.LeaderAndISR{
		Leader: leader, LeaderEpoch: 1, ISR: set, PartitionEpoch: epoch.Partition(version)}}
}

func pid(n int) partition.ID            { return partition.ID{Topic: "t", Number: int32(n)} }
func configJSON(settings string) string { return `{"version":1,"config":{` + settings + `}}` }

func stateText(i int) string {
	return `{"controller_epoch":7,"leader":1,"version":1,"leader_epoch":` + strconv.Itoa(i) + `,"isr":[1,2]}`
}
