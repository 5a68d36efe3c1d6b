package wire

// StandbyClientID marks an ApiVersions request as the heartbeat of a standby. A Baton that has lost ZooKeeper answers it with an error.
const StandbyClientID = "baton-standby"
