package topicsettings

import (
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"baton/internal/javastring"
)

// Kind is the kind of a config error.
type Kind int

// The kinds of errors. Brokers return INVALID_CONFIG for all of them.
const (
	KindUnknown  Kind = iota + 1 // unknown topic config
	KindNull                     // a null value
	KindValue                    // a value of the wrong type or out of bounds
	KindConflict                 // two configs that contradict each other
)

// CodeInvalidConfig is Kafka's error code INVALID_CONFIG, which is returned for every Error.
const CodeInvalidConfig int16 = 40

// Error is the error for an invalid topic config. Text must equal the message of a 3.9 broker.
type Error struct {
	Kind  Kind
	Name  string // the config; the first one if Text names several
	Value string // the given value; "" for KindUnknown and KindNull
	Text  string
}

func (e *Error) Error() string { return e.Text }

func invalidValue(d Def, value, reason string) *Error {
	return &Error{KindValue, d.Name, value, fmt.Sprintf("Invalid value %s for configuration %s: %s", value, d.Name, reason)}
}

// RejectNulls returns an *Error if a config has a null value. Kafka's controller checks this before anything else of
// a new topic.
func RejectNulls(configs map[string]*string) error {
	var nulls []string
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		if configs[name] == nil {
			nulls = append(nulls, name)
		}
	}
	if len(nulls) > 0 {
		return &Error{KindNull, nulls[0], "", "Null value not supported for topic configs: " + strings.Join(nulls, ",")}
	}
	return nil
}

// Validate checks the configs of a topic that is created or altered, as a ZooKeeper-mode broker of release
// inherited.Release does: null values, then names, then each value, then combinations. It returns the first error,
// which is always an *Error. Within a step, configs are checked in order of their names, where Kafka uses the order
// of a hash table. Two rules are stricter than those of Kafka's Java parser: digits have to be ASCII, and NaN is not
// a number.
func Validate(configs map[string]*string, inherited Inherited) error {
	if err := RejectNulls(configs); err != nil {
		return err
	}
	names := slices.Sorted(maps.Keys(configs))
	for _, name := range names {
		if d, ok := Lookup(name); !ok || inherited.Release.before(d.since) {
			return &Error{KindUnknown, name, "", "Unknown topic config name: " + name}
		}
	}
	for _, name := range names {
		d, _ := Lookup(name)
		d.release = inherited.Release
		if e := d.validate(*configs[name]); e != nil {
			return e
		}
	}
	if e := checkCombinations(configs, inherited); e != nil {
		return e
	}
	return nil
}

// validate checks one value. Like Kafka's, messages contain the parsed value, or the given text if it cannot be
// parsed.
func (d Def) validate(given string) *Error {
	v := javastring.Trim(given)
	switch d.Type {
	case Boolean:
		if l := strings.ToLower(v); l != "true" && l != "false" {
			return invalidValue(d, given, "Expected value to be either true or false")
		}
		return nil
	case Int, Long, Double:
		n, shown, ok := d.number(v)
		if !ok {
			return invalidValue(d, given, "Not a number of type "+string(d.Type))
		}
		switch {
		case d.check != nil:
			return d.check(d, shown)
		case n < d.min:
			return invalidValue(d, shown, "Value must be at least "+formatBound(d.min))
		case n > d.max:
			return invalidValue(d, shown, "Value must be no more than "+formatBound(d.max))
		}
		return nil
	}
	if d.check != nil {
		return d.check(d, v)
	}
	items := []string{v}
	if d.Type == List {
		items = splitList(v)
	}
	for _, item := range items {
		if !slices.Contains(d.allowed, item) {
			return invalidValue(d, item, "String must be one of: "+strings.Join(d.allowed, ", "))
		}
	}
	return nil
}

// decimal matches Java's floating-point syntax without its hexadecimal form.
var decimal = regexp.MustCompile(`^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]+)?[dDfF]?$`)

// number parses v and also returns the text that Kafka shows for it. A float64 cannot hold every LONG exactly, but it
// can hold the limits.
func (d Def) number(v string) (n float64, shown string, ok bool) {
	if d.Type == Double {
		if !decimal.MatchString(v) {
			return 0, "", false
		}
		n, err := strconv.ParseFloat(strings.TrimRight(v, "dDfF"), 64)
		if err != nil && math.IsInf(n, 0) {
			err = nil // like Java's parser, which returns infinity
		}
		shown = strconv.FormatFloat(n, 'f', -1, 64)
		if !strings.Contains(shown, ".") {
			shown += ".0" // as Java writes a whole double
		}
		return n, shown, err == nil
	}
	bits := 64
	if d.Type == Int {
		bits = 32
	}
	i, err := strconv.ParseInt(v, 10, bits)
	return float64(i), strconv.FormatInt(i, 10), err == nil
}

func formatBound(b float64) string { return strconv.FormatFloat(b, 'f', -1, 64) }

func checkGzipLevel(d Def, v string) *Error {
	if n, _ := strconv.Atoi(v); n != -1 && (n < 1 || n > 9) {
		return invalidValue(d, v, "Value must be between 1 and 9 or equal to -1")
	}
	return nil
}

var throttledReplica = regexp.MustCompile(`^([0-9]+:[0-9]+)?$`)

func checkThrottled(d Def, v string) *Error {
	items := splitList(v)
	if len(items) == 0 || items[0] == "*" {
		return nil
	}
	for _, item := range items {
		if !throttledReplica.MatchString(item) {
			return invalidValue(d, "["+strings.Join(items, ", ")+"]", d.Name+" must be the literal '*' or a list of replicas"+
				" in the following format: [partitionId]:[brokerId],[partitionId]:[brokerId],...")
		}
	}
	return nil
}

// Inherited has the topic defaults that follow from the brokers' settings.
type Inherited struct {
	Configs       map[string]string // defaults that differ from Kafka's
	TieredStorage bool              // remote.log.storage.system.enable
	Release       Release           // release of the oldest brokers
}

// checkCombinations checks configs whose values are valid by themselves.
func checkCombinations(configs map[string]*string, inherited Inherited) *Error {
	value := func(name string) string {
		if v := configs[name]; v != nil {
			return javastring.Trim(*v)
		}
		if v, ok := inherited.Configs[name]; ok && !inherited.Release.before(Release{3, 6}) { // older ones use Kafka's defaults
			return v
		}
		d, _ := Lookup(name)
		return d.Default
	}
	lag := func(name string) int64 { n, _ := strconv.ParseInt(value(name), 10, 64); return n }
	if lo, hi := lag("min.compaction.lag.ms"), lag("max.compaction.lag.ms"); lo > hi {
		return &Error{KindConflict, "min.compaction.lag.ms", value("min.compaction.lag.ms"), fmt.Sprintf(
			"conflict topic config setting min.compaction.lag.ms (%d) > max.compaction.lag.ms (%d)", lo, hi)}
	}
	if inherited.Release.before(Release{3, 6}) {
		if e := checkEarlyLocalRetention(value); e != nil {
			return e
		}
	}
	for _, name := range []string{"remote.log.delete.on.disable", "remote.log.copy.disable"} {
		// KIP-950 is not supported in ZooKeeper mode.
		if strings.EqualFold(value(name), "true") {
			return &Error{KindConflict, name, value(name), "It is invalid to set `remote.log.delete.on.disable` or " +
				"`remote.log.copy.disable` under Zookeeper's mode."}
		}
	}
	if !strings.EqualFold(value(remoteStorage), "true") {
		return nil
	}
	if !inherited.TieredStorage {
		// A broker that finds such a topic does not start any more.
		return &Error{KindConflict, remoteStorage, "true", "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log storage."}
	}
	if slices.Contains(splitList(value("cleanup.policy")), "compact") {
		return &Error{KindConflict, "cleanup.policy", value("cleanup.policy"), "Remote log storage is unsupported for the compacted topics"}
	}
	for _, unit := range []string{"bytes", "ms"} {
		if e := checkLocalRetention(value, "retention."+unit, "local.retention."+unit); e != nil {
			return e
		}
	}
	return nil
}

const remoteStorage = "remote.storage.enable"

// checkEarlyLocalRetention applies the rule of Kafka 3.0 to 3.5, which includes topics without remote storage. These
// brokers reject a whole LeaderAndIsr request if one of its topics breaks the rule.
func checkEarlyLocalRetention(value func(string) string) *Error {
	for _, unit := range []string{"ms", "bytes"} {
		total := "retention." + unit
		d, _ := Lookup("local." + total)
		t, _ := strconv.ParseInt(value(total), 10, 64)
		l, _ := strconv.ParseInt(value(d.Name), 10, 64)
		switch {
		case l == -2:
		case l == -1 && t != -1:
			return invalidValue(d, "-1", fmt.Sprintf("Value must not be -1 as %s value is set as %d.", total, t))
		case l > t:
			return invalidValue(d, strconv.FormatInt(l, 10), fmt.Sprintf("Value must not be more than property: %s value.", total))
		}
	}
	return nil
}

// checkLocalRetention checks that the local retention does not exceed the total retention (KIP-405). A local
// retention of -2 means the total one.
func checkLocalRetention(value func(string) string, total, local string) *Error {
	d, _ := Lookup(local)
	t, _ := strconv.ParseInt(value(total), 10, 64)
	l, _ := strconv.ParseInt(value(local), 10, 64)
	switch {
	case t <= -1 || l == -2:
		return nil
	case l == -1:
		return invalidValue(d, "-1", fmt.Sprintf("Value must not be -1 as %s value is set as %d.", total, t))
	case l > t:
		return invalidValue(d, strconv.FormatInt(l, 10), fmt.Sprintf("Value must not be more than %s property value: %d", total, t))
	}
	return nil
}

// splitList parses Kafka's LIST type: an empty string is an empty list, and white space around the items is ignored.
func splitList(v string) []string {
	if v == "" {
		return nil
	}
	items := strings.Split(v, ",")
	for i := range items {
		items[i] = strings.TrimSpace(items[i])
	}
	return items
}
