package phrase

// Duration returns a rounded time in words: "14 hours".
func Duration(seconds int64) string {
	unit, name := unitFor(seconds)
	return Many(int((seconds+unit/2)/unit), name)
}

// AtLeast is Duration, rounded down. It is for times that must not seem longer than they are, such as that until a disk is full.
func AtLeast(seconds int64) string {
	unit, name := unitFor(seconds)
	return Many(int(max(seconds, 0)/unit), name)
}

func unitFor(seconds int64) (unit int64, name string) {
	const minute, hour, day = 60, 60 * 60, 24 * 60 * 60
	switch {
	case seconds >= 3*day:
		return day, "day"
	case seconds >= 2*hour:
		return hour, "hour"
	case seconds >= 2*minute:
		return minute, "minute"
	}
	return 1, "second"
}
