package server_test

import "github.com/twmb/franz-go/pkg/kmsg"

// accessCase is a request with the response that each user gets. A denied part has the same response as from a Kafka 3.9.1 broker with the
// same ACLs.
type accessCase struct {
	name    string
	version int16
	req     kmsg.Request
	standby bool
	want    map[string]string
	planned string // the part of alice's request that the planner gets
}

const notAuthorized = `"Request Request(processor=0, connectionId=127.0.0.1:PORT-127.0.0.1:PORT-0, session=org.apache.kafka.network.Session@0, listenerName=ListenerName(PLAINTEXT), securityProtocol=PLAINTEXT, buffer=java.nio.HeapByteBuffer[SIZE], envelope=None) is not authorized."`

func accessCases() []accessCase {
	topics := func(names ...string) []kmsg.MetadataRequestTopic {
		out := []kmsg.MetadataRequestTopic{}
		for _, n := range names {
			out = append(out, kmsg.MetadataRequestTopic{Topic: &n})
		}
		return out
	}
	reassign := &kmsg.AlterPartitionAssignmentsRequest{Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: "a1", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: 0}}}}}
	list := &kmsg.ListPartitionReassignmentsRequest{Topics: []kmsg.ListPartitionReassignmentsRequestTopic{{Topic: "a1", Partitions: []int32{0, 1}}}}
	elect := &kmsg.ElectLeadersRequest{Topics: []kmsg.ElectLeadersRequestTopic{{Topic: "a1", Partitions: []int32{0, 1}}}}
	scram := &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "z"}, {Name: "b"}}}
	features := &kmsg.UpdateFeaturesRequest{FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: "f"}}}
	create := &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "a2", NumPartitions: 1, ReplicationFactor: 1}, {Topic: "x"}, {Topic: "ac2", NumPartitions: 1, ReplicationFactor: 1}, {Topic: "x2"}, {Topic: "x2"}}}
	remove := &kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{
		{TopicID: idSecret}, {TopicID: idUnknown}, {TopicID: idRead1}, {Topic: ptr("secret")}, {Topic: ptr("none")}, {Topic: ptr("a-none")}, {TopicID: idA1}}}
	return []accessCase{
		{name: "Metadata by name", version: 9, req: &kmsg.MetadataRequest{Topics: topics("secret", "a1", "none"), IncludeTopicAuthorizedOperations: true}, want: map[string]string{
			"alice": `{Topics:[{Topic:"a1" Partitions:[{Leader:1 LeaderEpoch:7 Replicas:[1] ISR:[1]}] AuthorizedOperations:488} {ErrorCode:29 Topic:"secret"} {ErrorCode:29 Topic:"none"}]}`,
			"bob":   `{Topics:[{ErrorCode:29 Topic:"secret"} {ErrorCode:29 Topic:"a1"} {ErrorCode:29 Topic:"none"}]}`,
			"admin": `{Topics:[{Topic:"secret" Partitions:[{Leader:1 LeaderEpoch:7 Replicas:[1] ISR:[1]}] AuthorizedOperations:3576} {Topic:"a1" Partitions:[{Leader:1 LeaderEpoch:7 Replicas:[1] ISR:[1]}] AuthorizedOperations:3576} {ErrorCode:3 Topic:"none" AuthorizedOperations:3576}]}`,
		}},
		{name: "Metadata by id", version: 12, req: &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{TopicID: idSecret}, {TopicID: idA1}, {TopicID: idUnknown}}}, want: map[string]string{
			"alice": `{Topics:[{Topic:"a1" TopicID:idA1 Partitions:[{Leader:1 LeaderEpoch:7 Replicas:[1] ISR:[1]}]} {ErrorCode:100 TopicID:idUnknown} {ErrorCode:29 TopicID:idSecret}]}`,
		}},
		{name: "Metadata of all topics", version: 1, req: &kmsg.MetadataRequest{}, want: map[string]string{
			"alice": `{Topics:[{Topic:"a1" Partitions:[{Leader:1 Replicas:[1] ISR:[1]}]} {Topic:"ac1" Partitions:[{Leader:1 Replicas:[1] ISR:[1]}]} {Topic:"read1" Partitions:[{Leader:1 Replicas:[1] ISR:[1]}]}]}`,
			"bob":   `{}`,
		}},
		{name: "Metadata creates a topic", version: 4, req: &kmsg.MetadataRequest{Topics: topics("read2", "secret", "a2", "__consumer_offsets"), AllowAutoTopicCreation: true}, want: map[string]string{
			"alice": `{Topics:[{ErrorCode:5 Topic:"a2"} {ErrorCode:29 Topic:"read2"} {ErrorCode:29 Topic:"secret"} {ErrorCode:29 Topic:"__consumer_offsets"}]}`,
		}, planned: "a2"},
		{name: "Metadata of the cluster", version: 8, req: &kmsg.MetadataRequest{Topics: topics(), IncludeClusterAuthorizedOperations: true}, want: map[string]string{
			"alice":  `{AuthorizedOperations:0}`,
			"broker": `{AuthorizedOperations:0}`,
			"carol":  `{AuthorizedOperations:8096}`,
		}},
		{name: "LeaderAndIsr", version: 4, req: &kmsg.LeaderAndISRRequest{TopicStates: []kmsg.LeaderAndISRRequestTopicState{{Topic: "a1", PartitionStates: []kmsg.LeaderAndISRRequestTopicPartition{{Partition: 1}}}}}, want: map[string]string{
			"broker": `{Partitions:[{Topic:"a1" Partition:1}]}`,
			"bob":    `{ErrorCode:31 Partitions:[{Topic:"a1" Partition:1 ErrorCode:31}]}`,
		}},
		{name: "LeaderAndIsr with ids", version: 5, standby: true, req: &kmsg.LeaderAndISRRequest{TopicStates: []kmsg.LeaderAndISRRequestTopicState{{Topic: "a1", TopicID: idA1, PartitionStates: []kmsg.LeaderAndISRRequestTopicPartition{{Partition: 1}}}}}, want: map[string]string{
			"broker": `{Topics:[{TopicID:idA1 Partitions:[{Partition:1}]}]}`,
			"bob":    `{ErrorCode:31 Topics:[{TopicID:idA1 Partitions:[{Partition:1 ErrorCode:31}]}]}`,
		}},
		{name: "StopReplica", version: 2, req: &kmsg.StopReplicaRequest{Topics: []kmsg.StopReplicaRequestTopic{{Topic: "a1", Partitions: []int32{0, 1}}}}, want: map[string]string{
			"broker": `{Partitions:[{Topic:"a1"} {Topic:"a1" Partition:1}]}`,
			"bob":    `{ErrorCode:31 Partitions:[{Topic:"a1" ErrorCode:31} {Topic:"a1" Partition:1 ErrorCode:31}]}`,
		}},
		{name: "UpdateMetadata", version: 6, req: &kmsg.UpdateMetadataRequest{}, want: map[string]string{
			"broker": `{}`,
			"bob":    `{ErrorCode:31}`,
		}},
		{name: "ControlledShutdown", version: 3, req: &kmsg.ControlledShutdownRequest{BrokerID: 5}, want: map[string]string{
			"broker": `{}`,
			"bob":    `{ErrorCode:31}`,
		}},
		{name: "ControlledShutdown on a standby", version: 3, standby: true, req: &kmsg.ControlledShutdownRequest{BrokerID: 5}, want: map[string]string{
			"broker": `{ErrorCode:11}`,
			"bob":    `{ErrorCode:31}`,
		}},
		{name: "AlterPartition", version: 2, req: &kmsg.AlterPartitionRequest{Topics: []kmsg.AlterPartitionRequestTopic{{TopicID: idA1}}}, want: map[string]string{
			"broker": `{Topics:[{TopidID:idA1}]}`,
			"bob":    `{ErrorCode:31}`,
		}},
		{name: "AlterPartition on a standby", version: 2, standby: true, req: &kmsg.AlterPartitionRequest{}, want: map[string]string{
			"broker": `{ErrorCode:41}`,
			"bob":    `{ErrorCode:31}`,
		}},
		{name: "AllocateProducerIds", req: &kmsg.AllocateProducerIDsRequest{}, want: map[string]string{
			"broker": `{ProducerIDStart:5000 ProducerIDLen:1000}`,
			"bob":    `{ErrorCode:31}`,
		}},
		{name: "AllocateProducerIds on a standby", standby: true, req: &kmsg.AllocateProducerIDsRequest{}, want: map[string]string{
			"broker": `{ErrorCode:41}`,
			"bob":    `{ErrorCode:31}`,
		}},
		{name: "FindCoordinator of groups", version: 4, req: &kmsg.FindCoordinatorRequest{CoordinatorKeys: []string{"bg", "ag"}}, want: map[string]string{
			"alice": `{Coordinators:[{Key:"bg" NodeID:-1 Port:-1 ErrorCode:30 ErrorMessage:""} {Key:"ag" NodeID:1 Host:"127.0.0.1" Port:PORT}]}`,
			"bob":   `{Coordinators:[{Key:"bg" NodeID:-1 Port:-1 ErrorCode:30 ErrorMessage:""} {Key:"ag" NodeID:-1 Port:-1 ErrorCode:30 ErrorMessage:""}]}`,
		}},
		{name: "FindCoordinator of a group", version: 3, req: &kmsg.FindCoordinatorRequest{CoordinatorKey: "ag"}, want: map[string]string{
			"alice": `{NodeID:1 Host:"127.0.0.1" Port:PORT}`,
			"bob":   `{ErrorCode:30 ErrorMessage:"Group authorization failed." NodeID:-1 Port:-1}`,
		}},
		{name: "FindCoordinator of transactions", version: 5, req: &kmsg.FindCoordinatorRequest{CoordinatorType: 1, CoordinatorKeys: []string{"bt", "at"}}, want: map[string]string{
			"alice": `{Coordinators:[{Key:"bt" NodeID:-1 Port:-1 ErrorCode:53 ErrorMessage:""} {Key:"at" NodeID:-1 Port:-1 ErrorCode:15 ErrorMessage:"The coordinator is not available."}]}`,
		}, planned: "__transaction_state"},
		{name: "FindCoordinator of a transaction", version: 1, req: &kmsg.FindCoordinatorRequest{CoordinatorType: 1, CoordinatorKey: "at"}, want: map[string]string{
			"bob": `{ErrorCode:53 ErrorMessage:"Transactional Id authorization failed." NodeID:-1 Port:-1}`,
		}},
		{name: "FindCoordinator of share groups", version: 6, req: &kmsg.FindCoordinatorRequest{CoordinatorType: 2, CoordinatorKeys: []string{"s"}}, want: map[string]string{
			"bob": `{Coordinators:[{Key:"s" NodeID:-1 Port:-1 ErrorCode:31 ErrorMessage:""}]}`,
		}},
		{name: "ListGroups", version: 3, req: &kmsg.ListGroupsRequest{}, want: map[string]string{
			"bob": `{}`,
		}},
		{name: "ListTransactions", req: &kmsg.ListTransactionsRequest{}, want: map[string]string{
			"bob": `{}`,
		}},
		{name: "CreateTopics", version: 7, req: create, want: map[string]string{
			"alice": `{Topics:[{Topic:"a2" ConfigErrorCode:29} {Topic:"x" ErrorCode:29 ErrorMessage:"Authorization failed." ConfigErrorCode:29} {Topic:"ac2" TopicID:new NumPartitions:1 ReplicationFactor:1} {Topic:"x2" ErrorCode:42 ErrorMessage:"Found multiple entries for this topic." ConfigErrorCode:29}]}`,
			"bob":   `{Topics:[{Topic:"a2" ErrorCode:29 ErrorMessage:"Authorization failed." ConfigErrorCode:29} {Topic:"x" ErrorCode:29 ErrorMessage:"Authorization failed." ConfigErrorCode:29} {Topic:"ac2" ErrorCode:29 ErrorMessage:"Authorization failed." ConfigErrorCode:29} {Topic:"x2" ErrorCode:42 ErrorMessage:"Found multiple entries for this topic." ConfigErrorCode:29}]}`,
			"carol": `{Topics:[{Topic:"a2" ConfigErrorCode:29} {Topic:"x" ConfigErrorCode:29} {Topic:"ac2" ConfigErrorCode:29} {Topic:"x2" ErrorCode:42 ErrorMessage:"Found multiple entries for this topic." ConfigErrorCode:29}]}`,
		}, planned: "a2 ac2"},
		{name: "CreateTopics on a standby", version: 7, standby: true, req: create, want: map[string]string{
			"bob": `{Topics:[{Topic:"a2" ErrorCode:41 ErrorMessage:notController} {Topic:"x" ErrorCode:41 ErrorMessage:notController} {Topic:"ac2" ErrorCode:41 ErrorMessage:notController} {Topic:"x2" ErrorCode:41 ErrorMessage:notController} {Topic:"x2" ErrorCode:41 ErrorMessage:notController}]}`,
		}},
		{name: "CreateTopics that the planner rejects", version: 7, req: &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "__cluster_metadata"}}}, want: map[string]string{
			"alice": `{Topics:[{Topic:"__cluster_metadata" TopicID:new NumPartitions:1 ReplicationFactor:1}]}`,
		}, planned: "__cluster_metadata"},
		{name: "DeleteTopics by id", version: 6, req: remove, want: map[string]string{
			"alice": `{Topics:[{TopicID:idSecret ErrorCode:29} {TopicID:idUnknown ErrorCode:100} {Topic:"read1" TopicID:idRead1 ErrorCode:29} {Topic:"secret" ErrorCode:29} {Topic:"none" ErrorCode:29} {Topic:"a-none" ErrorCode:3} {Topic:"a1" TopicID:idA1}]}`,
			"bob":   `{Topics:[{TopicID:idSecret ErrorCode:29} {TopicID:idUnknown ErrorCode:100} {TopicID:idRead1 ErrorCode:29} {Topic:"secret" ErrorCode:29} {Topic:"none" ErrorCode:29} {Topic:"a-none" ErrorCode:29} {TopicID:idA1 ErrorCode:29}]}`,
		}, planned: "a-none idA1"},
		{name: "DeleteTopics by name", version: 5, req: &kmsg.DeleteTopicsRequest{TopicNames: []string{"secret", "ac1", "none"}}, want: map[string]string{
			"alice": `{Topics:[{Topic:"secret" ErrorCode:29} {Topic:"ac1"} {Topic:"none" ErrorCode:29}]}`,
			"bob":   `{Topics:[{Topic:"secret" ErrorCode:29} {Topic:"ac1" ErrorCode:29} {Topic:"none" ErrorCode:29}]}`,
		}, planned: "ac1"},
		{name: "DeleteTopics on a standby", version: 6, standby: true, req: remove, want: map[string]string{
			"bob": `{Topics:[{TopicID:idSecret ErrorCode:41} {TopicID:idUnknown ErrorCode:41} {TopicID:idRead1 ErrorCode:41} {Topic:"secret" ErrorCode:41} {Topic:"none" ErrorCode:41} {Topic:"a-none" ErrorCode:41} {TopicID:idA1 ErrorCode:41}]}`,
		}},
		{name: "CreatePartitions", version: 3, req: &kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "secret"}, {Topic: "a9"}, {Topic: "x"}, {Topic: "x"}, {Topic: "ac1"}}}, want: map[string]string{
			"alice": `{Topics:[{Topic:"a9" ErrorCode:3 ErrorMessage:"The topic does not exist."} {Topic:"x" ErrorCode:42 ErrorMessage:"Duplicate topic in request."} {Topic:"ac1"} {Topic:"secret" ErrorCode:29 ErrorMessage:"The topic authorization is failed."}]}`,
			"bob":   `{Topics:[{Topic:"x" ErrorCode:42 ErrorMessage:"Duplicate topic in request."} {Topic:"secret" ErrorCode:29 ErrorMessage:"The topic authorization is failed."} {Topic:"a9" ErrorCode:29 ErrorMessage:"The topic authorization is failed."} {Topic:"ac1" ErrorCode:29 ErrorMessage:"The topic authorization is failed."}]}`,
		}, planned: "a9 ac1"},
		{name: "CreatePartitions on a standby", version: 3, standby: true, req: &kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "x"}}}, want: map[string]string{
			"bob": `{Topics:[{Topic:"x" ErrorCode:41 ErrorMessage:notController}]}`,
		}},
		{name: "DescribeConfigs", version: 4, req: &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "2000000"}, {ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "ac1"}}}, want: map[string]string{
			"alice": `{Resources:[{ErrorCode:42 ErrorMessage:"A request for the configs of Baton (node 2000000) cannot have other resources." ResourceType:TOPIC ResourceName:"ac1"} {ErrorCode:31 ErrorMessage:"Cluster authorization failed." ResourceType:BROKER ResourceName:"2000000"}]}`,
			"bob":   `{Resources:[{ErrorCode:31 ErrorMessage:"Cluster authorization failed." ResourceType:BROKER ResourceName:"2000000"} {ErrorCode:29 ErrorMessage:"Topic authorization failed." ResourceType:TOPIC ResourceName:"ac1"}]}`,
			"carol": `{Resources:[{ResourceType:BROKER ResourceName:"2000000" Configs:[{Name:"node.id" Value:"2000000" ReadOnly:true Source:STATIC_BROKER_CONFIG ConfigType:STRING}]} {ErrorCode:29 ErrorMessage:"Topic authorization failed." ResourceType:TOPIC ResourceName:"ac1"}]}`,
		}},
		{name: "AlterConfigs", version: 1, req: &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "2000000"}}}, want: map[string]string{
			"bob":   `{Resources:[{ErrorCode:31 ResourceType:BROKER ResourceName:"2000000"}]}`,
			"carol": `{Resources:[{ErrorCode:42 ErrorMessage:"This node is Baton. Change its settings in its configuration file and reload it with SIGHUP." ResourceType:BROKER ResourceName:"2000000"}]}`,
		}},
		{name: "IncrementalAlterConfigs", version: 1, req: &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "2000000"}, {ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "ac1"}}}, want: map[string]string{
			"bob":   `{Resources:[{ErrorCode:31 ResourceType:BROKER ResourceName:"2000000"} {ErrorCode:29 ResourceType:TOPIC ResourceName:"ac1"}]}`,
			"carol": `{Resources:[{ResourceType:BROKER ResourceName:"2000000"} {ErrorCode:29 ResourceType:TOPIC ResourceName:"ac1"}]}`,
		}},
		{name: "AlterReplicaLogDirs", version: 2, req: &kmsg.AlterReplicaLogDirsRequest{Dirs: []kmsg.AlterReplicaLogDirsRequestDir{{Dir: "/d", Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: "a1", Partitions: []int32{0}}}}}}, want: map[string]string{
			"bob":   `{Topics:[{Topic:"a1" Partitions:[{ErrorCode:31}]}]}`,
			"carol": `{Topics:[{Topic:"a1" Partitions:[{ErrorCode:57}]}]}`,
		}},
		{name: "DescribeLogDirs", version: 4, req: &kmsg.DescribeLogDirsRequest{}, want: map[string]string{
			"bob":   `{ErrorCode:31}`,
			"carol": `{Dirs:[{Dir:"baton-has-no-log"}]}`,
		}},
		{name: "ElectLeaders", version: 2, req: elect, want: map[string]string{
			"bob":   `{ErrorCode:31 Topics:[{Topic:"a1" Partitions:[{ErrorCode:31} {Partition:1 ErrorCode:31}]}]}`,
			"carol": `{Topics:[{Topic:"a1" Partitions:[{ErrorCode:84 ErrorMessage:"Leader election not needed for topic partition."} {Partition:1}]}]}`,
		}},
		{name: "ElectLeaders v0", req: elect, want: map[string]string{
			"bob": `{Topics:[{Topic:"a1" Partitions:[{ErrorCode:31} {Partition:1 ErrorCode:31}]}]}`,
		}},
		{name: "ElectLeaders of all partitions on a standby", version: 2, standby: true, req: &kmsg.ElectLeadersRequest{}, want: map[string]string{
			"bob":   `{ErrorCode:31}`,
			"carol": `{ErrorCode:41}`,
		}},
		{name: "AlterPartitionReassignments", req: reassign, want: map[string]string{
			"bob":   `{ErrorCode:31 ErrorMessage:notAuthorized Topics:[{Topic:"a1" Partitions:[{ErrorCode:31 ErrorMessage:notAuthorized}]}]}`,
			"carol": `{ErrorMessage:"" Topics:[{Topic:"a1" Partitions:[{}]}]}`,
		}},
		{name: "AlterPartitionReassignments on a standby", standby: true, req: reassign, want: map[string]string{
			"bob":   `{ErrorCode:31 ErrorMessage:notAuthorized Topics:[{Topic:"a1" Partitions:[{ErrorCode:31 ErrorMessage:notAuthorized}]}]}`,
			"carol": `{ErrorCode:41 ErrorMessage:notController}`,
		}},
		{name: "ListPartitionReassignments", req: list, want: map[string]string{
			"bob":   `{ErrorCode:31 ErrorMessage:notAuthorized Topics:[{Topic:"a1" Partitions:[{} {Partition:1}]}]}`,
			"carol": `{ErrorMessage:""}`,
		}},
		{name: "ListPartitionReassignments on a standby", standby: true, req: &kmsg.ListPartitionReassignmentsRequest{}, want: map[string]string{
			"bob":   `{ErrorCode:31 ErrorMessage:notAuthorized}`,
			"carol": `{ErrorCode:41 ErrorMessage:notController}`,
		}},
		{name: "AlterUserScramCredentials", req: scram, want: map[string]string{
			"bob":   `{Results:[{User:"b" ErrorCode:31} {User:"z" ErrorCode:31}]}`,
			"carol": `{Results:[{User:"z"} {User:"b"}]}`,
		}},
		{name: "AlterUserScramCredentials on a standby", standby: true, req: scram, want: map[string]string{
			"bob": `{Results:[{User:"z" ErrorCode:41 ErrorMessage:notController} {User:"b" ErrorCode:41 ErrorMessage:notController}]}`,
		}},
		{name: "UpdateFeatures", version: 1, req: features, want: map[string]string{
			"bob":   `{ErrorCode:31 ErrorMessage:"Cluster authorization failed."}`,
			"carol": `{Results:[{Feature:"f" ErrorCode:42 ErrorMessage:"Received unknown upgrade type."}]}`,
		}},
		{name: "UpdateFeatures on a standby", version: 1, standby: true, req: features, want: map[string]string{
			"bob":   `{ErrorCode:31 ErrorMessage:"Cluster authorization failed."}`,
			"carol": `{ErrorCode:41 ErrorMessage:notController}`,
		}},
		{name: "DescribeCluster", req: &kmsg.DescribeClusterRequest{IncludeClusterAuthorizedOperations: true}, want: map[string]string{
			"bob":   `{ClusterID:"cluster" ControllerID:2000000 ClusterAuthorizedOperations:0}`,
			"carol": `{ClusterID:"cluster" ControllerID:2000000 ClusterAuthorizedOperations:8096}`,
		}},
		{name: "DescribeProducers", req: &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: "secret", Partitions: []int32{0}}, {Topic: "read1", Partitions: []int32{0}}}}, want: map[string]string{
			"alice": `{Topics:[{Topic:"secret" Partitions:[{ErrorCode:29 ErrorMessage:"Topic authorization failed."}]} {Topic:"read1" Partitions:[{ErrorCode:6 ErrorMessage:"This server is not the leader for that topic-partition."}]}]}`,
		}},
	}
}
