package config

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"baton/internal/units"
)

// Usage has the settings for measuring the load of the brokers.
type Usage struct {
	LoadInterval time.Duration // load.interval.ms, 0 = off

	capacityText string // broker.disk.capacity, as it was given
	capacities   []capacity
}

// capacity is the size of the disks of the brokers with ids in a range.
type capacity struct {
	first, last int32
	bytes       int64
}

// Proposals refuse a load that is older than ten minutes, so two rounds have to fit into that time.
const shortestLoadInterval, longestLoadInterval = time.Second, 5 * time.Minute

func usageSpecs() []spec {
	return []spec{
		build("load.interval.ms", "60000", "How often Baton asks each broker for the sizes of its logs, in ms, from 1000 to 300000. "+
			"They show the load, and proposals need them. 0: off.",
			func(c *Config) *time.Duration { return &c.LoadInterval }, parseLoadInterval, formatMillis, reload),
		{key: "broker.disk.capacity", reload: true,
			doc: "Size of all disks of a broker before Kafka 3.3, which does not report it: 4TB for all brokers, or by id, such as " +
				"1-10=4TB,11=8TB. Without it, such disks count as equal, have no forecast, and proposals do not check their space. " +
				"For later brokers, it says whether log directories with equal figures are one disk or several.",
			parse: func(c *Config, v string) (err error) {
				c.capacityText = v
				c.capacities, err = parseCapacities(v)
				return err
			},
			format: func(c *Config) string { return c.capacityText }},
	}
}

func parseLoadInterval(v string) (time.Duration, error) {
	d, err := parseMillisOrOff(v)
	if err != nil || d != 0 && (d < shortestLoadInterval || d > longestLoadInterval) {
		return 0, errors.New("0, or milliseconds from 1000 to 300000")
	}
	return d, nil
}

func parseCapacities(v string) (all []capacity, _ error) {
	const form = "a size such as 4TB, or sizes by broker id such as 1-10=4TB,11=8TB"
	if strings.TrimSpace(v) == "" {
		return nil, nil
	}
	for item := range strings.SplitSeq(v, ",") {
		ids, size, byID := strings.Cut(item, "=")
		c, ok := capacity{last: math.MaxInt32}, !strings.Contains(v, ",")
		if byID {
			c.first, c.last, ok = parseIDRange(ids)
		} else {
			size = item
		}
		var err error
		if c.bytes, err = units.ParseSize(size); err != nil || !ok || c.bytes < units.MB || c.bytes > 1000*units.PB {
			return nil, errors.New(form)
		}
		for _, other := range all {
			if c.first <= other.last && other.first <= c.last {
				return nil, fmt.Errorf("one size for each broker, but broker %d has two", max(c.first, other.first))
			}
		}
		all = append(all, c)
	}
	return all, nil
}

// parseIDRange reads 3 or 1-10.
func parseIDRange(text string) (first, last int32, ok bool) {
	from, to, isRange := strings.Cut(text, "-")
	if !isRange {
		to = from
	}
	a, errFrom := strconv.ParseUint(strings.TrimSpace(from), 10, 31)
	b, errTo := strconv.ParseUint(strings.TrimSpace(to), 10, 31)
	return int32(a), int32(b), errFrom == nil && errTo == nil && a <= b
}

// DiskCapacity returns the bytes that broker.disk.capacity gives a broker, 0 if it gives none.
func (u *Usage) DiskCapacity(broker int32) int64 {
	for _, c := range u.capacities {
		if c.first <= broker && broker <= c.last {
			return c.bytes
		}
	}
	return 0
}
