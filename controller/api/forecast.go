package api

// Forecast is what the election after an outage would decide about an offline partition.
type Forecast struct {
	Number int32
	// Awaited are the replicas whose unknown logs keep the partition offline now. Unclean is the decision if an unclean election is
	// requested now. Both are set only while the logs are compared.
	Awaited []int32
	Unclean *Prospect
	// Returns has the decision for each replica that could end the outage, if its broker starts now with the most records.
	Returns map[int32]Prospect
}

// Prospect is a decision that has not been made.
type Prospect struct {
	Leader int32 // -1: none
	ISR    []int32
	// Awaited are the replicas that the election waits for. Without them and without a leader, it waits for an operator.
	Awaited []int32
}
