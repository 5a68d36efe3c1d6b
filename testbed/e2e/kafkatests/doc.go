package main

// What becomes of a test:
//
//	passed       it passed, and ZooKeeper's transaction log says that Baton held /controller from before the first topic until ZooKeeper stopped
//	failed       it failed, or it passed and Baton did not hold /controller all the time, or Baton had ended
//	excluded     see below; printed with the reason and the share
//	no cluster   it passed without starting a broker on ZooKeeper: it says nothing about a controller, and is counted apart
//	disabled     by Kafka's authors
//	kraft only   it has no ZooKeeper parameter
//
// Kinds of exclusion:
//
//	controller-object   it reaches into the KafkaController of a broker, or for the broker that is the controller. Found while it runs, by the callers of
//	                    KafkaServer.kafkaController and by the stack of the failure, and only if it fails; or listed in exclusions.txt, with two for which a
//	                    broker that they start first has to be the controller
//	node-count          it expects exactly its brokers in the metadata (listed)
//	log-comparison      it expects a leader sooner than Baton's wait for an offline replica allows (listed)
//	restart             it expects a restarted broker in all ISRs at once; after Baton's wait, the leaders ask one by one (listed)
//	security            it needs a Java class in the controller, and no broker can give that class's answer (listed)
//	kraft               its brokers migrate to KRaft (found)
//
// Baton gets the configuration file of the first broker, and what brokers have from elsewhere: the JVM's JAAS file, and what the test's own principal
// builders do, which classes.txt says in Baton's settings. With an authorizer of the test's own, it has
// controller.authorizer.fallback=ask.brokers.
//
// What the agent changes for the tests: requests that a test sends to the controller's socket go to Baton if only the controller answers them, and topic ids,
// which helpers look up in a KafkaController, come from ZooKeeper. for TestUtils.waitUntilBrokerMetadataIsPropagated, the set-up of many classes, Baton is not among the live brokers. The
// meter UncleanLeaderElectionsPerSec in the test's JVM includes Baton's own metric of that name. A broker's inter.broker.protocol.version above
// 3.9, which only tests can set, is 3.9-IV0 for Baton. The logs are in testbed/e2e/logs/kafkatests/CLASS/: the JVM's, each Baton's, and ZooKeeper's transactions.
