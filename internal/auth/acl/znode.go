package acl

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"baton/internal/jsontext"
)

// The directories of change znodes. Kafka creates one with the name of a pattern after each change of its ACLs.
const (
	LiteralChanges  = "/kafka-acl-changes"
	PrefixedChanges = "/kafka-acl-extended-changes"
)

// Directory returns the znode whose children are named like the patterns of a type.
func Directory(pt PatternType, t ResourceType) string {
	if pt == Prefixed {
		return "/kafka-acl-extended/prefixed/" + t.String()
	}
	return "/kafka-acl/" + t.String()
}

// Path returns the znode with the pattern's entries.
func (p Pattern) Path() string { return Directory(p.PatternType, p.Type) + "/" + p.Name }

const entryFormat = `{"version":1,"acls":[{"principal":"Type:name","permissionType":"Allow","operation":"Read","host":"*"}]}`

// ParseEntries reads the content of a pattern's znode. Empty data has no entries.
//
// An unknown operation or permission matches nothing; the entry stays, because a pattern with entries is not without ACLs, and
// unknown describes it. What Kafka refuses to load is an error that names the znode and the format.
func ParseEntries(p Pattern, data []byte) (entries []Entry, unknown []string, err error) {
	if len(data) == 0 {
		return nil, nil, nil
	}
	if entries, ok := parseUsual(string(data)); ok {
		return entries, nil, nil
	}
	items, err := entryList(data)
	if err != nil {
		return nil, nil, fmt.Errorf("znode %s: %w, want %s", p.Path(), err, entryFormat)
	}
	entries = make([]Entry, 0, len(items))
	for i, item := range items {
		e, names, err := parseEntry(item)
		if err != nil {
			return nil, nil, fmt.Errorf("znode %s: entry %d of %d: %w, want %s", p.Path(), i+1, len(items), err, entryFormat)
		}
		if names != "" {
			unknown = append(unknown, fmt.Sprintf("znode %s: entry %d of %d matches nothing: unknown %s", p.Path(), i+1, len(items), names))
		}
		entries = append(entries, e)
	}
	return entries, unknown, nil
}

// object has the keys of a JSON object as they are. A struct would also accept them in another case, which Kafka does not.
type object map[string]json.RawMessage

func parseObject(data []byte) (object, error) {
	// The decoder would replace invalid bytes, and so change a principal's name.
	if !utf8.Valid(data) {
		return nil, errors.New("invalid UTF-8")
	}
	var o object
	if err := jsontext.Unmarshal(data, &o); err != nil {
		return nil, fmt.Errorf("invalid JSON: %w", err)
	}
	if o == nil {
		return nil, errors.New("null instead of an object")
	}
	return o, nil
}

// versioned reads an object of version 1, the only one that exists.
func versioned(data []byte) (object, error) {
	o, err := parseObject(data)
	if err != nil {
		return nil, err
	}
	if v := string(o["version"]); v != "1" {
		return nil, fmt.Errorf("version is %.40s", cmp.Or(v, "missing"))
	}
	return o, nil
}

func entryList(data []byte) ([]json.RawMessage, error) {
	o, err := versioned(data)
	if err != nil {
		return nil, err
	}
	var items []json.RawMessage
	if err := json.Unmarshal(o["acls"], &items); err != nil || items == nil {
		return nil, errors.New("acls is not a list")
	}
	return items, nil
}

// text stores the string that a key has.
func (o object) text(key string, to *string) error {
	var s *string
	if err := json.Unmarshal(o[key], &s); err != nil || s == nil {
		return fmt.Errorf("%s is missing or not a string", key)
	}
	*to = *s
	return nil
}

func parseEntry(data []byte) (e Entry, unknown string, err error) {
	o, err := parseObject(data)
	if err != nil {
		return e, "", err
	}
	var permission, operation string
	if err := cmp.Or(o.text("principal", &e.Principal), o.text("permissionType", &permission), o.text("operation", &operation), o.text("host", &e.Host)); err != nil {
		return e, "", err
	}
	unknown, err = e.set(operation, permission)
	return e, unknown, err
}

// set sets the operation and the permission, and checks the entry.
func (e *Entry) set(operation, permission string) (unknown string, err error) {
	e.Operation = Operation(codeOf(operationNames[:], operation))
	e.Permission = Permission(codeOf(permissionNames[:], permission))
	switch {
	case !isPrincipal(e.Principal):
		return "", fmt.Errorf("invalid principal %q", e.Principal)
	case e.Operation == anyOperation:
		return "", errors.New("operation Any is for filters only")
	case e.Permission == anyPermission:
		return "", errors.New("permissionType Any is for filters only")
	}
	var names []string
	if e.Operation == UnknownOperation {
		names = append(names, fmt.Sprintf("operation %q", operation))
	}
	if e.Permission == UnknownPermission {
		names = append(names, fmt.Sprintf("permissionType %q", permission))
	}
	return strings.Join(names, ", "), nil
}

// ParseChange reads the content of a change znode of either directory and returns the pattern whose entries changed. After an
// error the caller has to read all ACLs, because it does not know which ones changed.
func ParseChange(path string, data []byte) (Pattern, error) {
	p, err := parseChange(data)
	if err != nil {
		return Pattern{}, fmt.Errorf(`znode %s: %w, want TOPIC:name or {"version":1,"resourceType":"TOPIC","name":"name","patternType":"PREFIXED"}`, path, err)
	}
	return p, nil
}

func parseChange(data []byte) (Pattern, error) {
	var typ, name, pattern string
	if len(data) > 0 && data[0] == '{' {
		o, err := versioned(data)
		if err != nil {
			return Pattern{}, err
		}
		if err := cmp.Or(o.text("resourceType", &typ), o.text("name", &name), o.text("patternType", &pattern)); err != nil {
			return Pattern{}, err
		}
	} else {
		if !utf8.Valid(data) {
			return Pattern{}, errors.New("invalid UTF-8")
		}
		var ok bool
		// The name can contain colons.
		if typ, name, ok = strings.Cut(string(data), ":"); !ok {
			return Pattern{}, fmt.Errorf("no colon in %.200q", data)
		}
		pattern = "LITERAL"
	}
	p := Pattern{
		// Change znodes have the names of Java's constants, such as TRANSACTIONAL_ID.
		Type:        ResourceType(codeOf(resourceTypeNames[:], strings.ReplaceAll(typ, "_", ""))),
		PatternType: PatternType(codeOf(patternTypeNames[:], pattern)),
		Name:        name,
	}
	if !p.valid() {
		return Pattern{}, fmt.Errorf("invalid resource type %.40q, pattern type %.40q or name %.200q", typ, pattern, name)
	}
	return p, nil
}
