package kernel

import (
	"math"

	"baton/controller/api"
)

// SecondsOf converts a time of the machine to the seconds of Partition.ISRSince.
func SecondsOf(at api.Millis) int32 { return int32(at / 1000) }

// Never is later than any time.
const Never api.Millis = math.MaxInt64
