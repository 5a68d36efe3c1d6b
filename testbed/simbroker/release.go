package simbroker

import (
	"fmt"
	"slices"
)

// newestRelease is the release of a broker whose Options name none.
const newestRelease = "3.9.1"

// release is a Kafka release or an inter-broker protocol, as a number that can be compared: 3.4.1 is 30401.
type release int

// The releases that have changed something that this package simulates. Only the answers of 2.4.1, 2.8.2, 3.3.2 and 3.9.1 are recorded.
// If it is not known which release between two of these has changed a rule, the older rule applies up to the later one.
const (
	v2_4   release = 20400
	v2_5   release = 20500
	v2_5_1 release = 20501
	v2_6   release = 20600
	v2_7   release = 20700
	v2_8   release = 20800
	v3_0   release = 30000
	v3_1   release = 30100
	v3_2   release = 30200
	v3_3   release = 30300
	v3_4   release = 30400
	v3_4_1 release = 30401
	v3_5   release = 30500
	v3_7   release = 30700
	v3_8   release = 30800
	v3_9   release = 30900
)

// parseRelease reads a release such as 2.8.2, or a protocol such as 2.8. It returns 0 for a text that is not from 2.4 to 3.9.
func parseRelease(text string) release {
	var major, minor, patch int
	n, _ := fmt.Sscanf(text, "%d.%d.%d", &major, &minor, &patch)
	r := release(major*10000 + minor*100 + patch)
	if n < 2 || r.series() < v2_4 || r.series() > v2_8 && r.series() < v3_0 || r.series() > v3_9 {
		return 0
	}
	return r
}

// series returns the first release of the same minor version.
func (r release) series() release { return r - r%100 }

// protocolName returns the release as a value of inter.broker.protocol.version.
func (r release) protocolName() string { return fmt.Sprintf("%d.%d", r/10000, r/100%100) }

// checkRelease rejects what a real broker would not start with.
func (p *process) checkRelease() error {
	switch {
	case p.kafka == 0:
		return fmt.Errorf("release %q: want one from 2.4.0 to 3.9", p.opts.Release)
	case p.ibp == 0 || p.ibp > p.kafka:
		return fmt.Errorf("inter-broker protocol %q: want one from 2.4 to that of the release %s", p.opts.Protocol, p.opts.Release)
	}
	return nil
}

// growth has the highest version of a request in each release that has raised it. A release before the first one lacks the request.
type growth map[release]int16

// in returns the highest version in a release, -1 if it lacks the request.
func (g growth) in(r release) int16 {
	highest := []int16{-1}
	for since, version := range g {
		if since <= r {
			highest = append(highest, version)
		}
	}
	return slices.Max(highest)
}
