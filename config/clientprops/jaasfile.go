package clientprops

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"baton/internal/auth/jaas"
)

const (
	jaasKey       = "java.security.auth.login.config"
	clientSection = "KafkaClient"
)

// javaOption returns a system property that Kafka's tools would get from KAFKA_OPTS. As in Java, the last one counts.
func (r *reader) javaOption(name string) (value string) {
	options := ""
	for _, kv := range r.env {
		if v, ok := strings.CutPrefix(kv, "KAFKA_OPTS="); ok {
			options = v
		}
	}
	for option := range strings.FieldsSeq(strings.NewReplacer(`"`, "", "'", "").Replace(options)) {
		if v, ok := strings.CutPrefix(option, "-D"+name+"="); ok {
			value = v
		}
	}
	return value
}

// requireSection returns the login module of a JAAS file, or reports that there is no login.
func (r *reader) requireSection(expected string) (_ jaas.Module, ok bool) {
	m, tried, err := r.findSection(expected)
	switch {
	case err != nil:
		r.errs = append(r.errs, err)
	case r.section != "":
		return m, true
	case r.find("sasl.username") != nil:
		r.errs = append(r.errs, fmt.Errorf("%s: sasl.username is a setting of kcat and librdkafka: expected those of Kafka's tools, such as "+
			`sasl.mechanism=PLAIN and %s=org.apache.kafka.common.security.plain.PlainLoginModule required username="…" password="…";`,
			r.file, loginKey))
	case len(tried) > 0:
		r.bad(loginKey, fmt.Sprintf("%s (there is no section %s in %s)", expected, clientSection, strings.Join(tried, " or ")))
	default:
		r.bad(loginKey, fmt.Sprintf("%s (for the section %s of a JAAS file, add --set %s=FILE)", expected, clientSection, jaasKey))
	}
	return jaas.Module{}, false
}

// findSection sets r.section if a JAAS file has a login for clients. The one of the command's settings may have only that for ZooKeeper.
func (r *reader) findSection(expected string) (_ jaas.Module, tried []string, err error) {
	ofCommand := ""
	if r.jaasFile != nil {
		if ofCommand, err = r.jaasFile(); err != nil {
			return jaas.Module{}, nil, err
		}
	}
	for _, named := range []struct{ by, value string }{
		{r.file, r.value(jaasKey)}, {"--set or --config", ofCommand}, {"KAFKA_OPTS", r.javaOption(jaasKey)},
	} {
		path := jaas.Path(named.value)
		if path == "" || slices.Contains(tried, path) {
			continue
		}
		contexts, err := readJAAS(path)
		if err != nil {
			return jaas.Module{}, nil, fmt.Errorf("%s in %s: %w", jaasKey, named.by, err)
		}
		if c, ok := jaas.Find(contexts, clientSection); ok {
			r.section = fmt.Sprintf("%s:%d: %s", path, c.Line, clientSection)
			m, err := r.chooseModule(c, expected)
			return m, nil, err
		}
		tried = append(tried, path)
	}
	return jaas.Module{}, tried, nil
}

// chooseModule returns the module of the expected class, or else the first one. A section can have one for each mechanism.
func (r *reader) chooseModule(c jaas.Context, expected string) (m jaas.Module, err error) {
	m = c.Modules[max(slices.IndexFunc(c.Modules, func(m jaas.Module) bool { return strings.HasPrefix(expected, m.Class+" ") }), 0)]
	for name := range m.Options {
		if m.Options[name], err = m.Options.Value(name); err != nil {
			return m, fmt.Errorf("%s: the option %s refers to a Java system property with ${…}: write the value itself", r.section, name)
		}
	}
	return m, nil
}

func readJAAS(path string) ([]jaas.Context, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // opened for reading
	return jaas.Parse(f, path)
}
