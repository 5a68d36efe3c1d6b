package job

// HeldUp describes a step that does not advance: something other than the job's own limits keeps it from starting, or its copy has not
// grown for a minute.
type HeldUp struct {
	Receiver int32 `json:"receiver"` // the broker that does not take its copy; -1 if the cause is another one
	Seconds  int64 `json:"seconds"`  // since the step was blocked, or since its copy last grew
}
