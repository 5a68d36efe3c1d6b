package config

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"baton/internal/plaintext"
)

// Config providers supply values from outside of the configuration file. A value refers to them as ${PROVIDER:PATH:KEY} or
// ${PROVIDER:KEY}. config.providers lists their names, config.providers.PROVIDER.class has the class of each.

// reference is the pattern that Kafka's ConfigTransformer uses. A reference cannot contain another one.
var reference = regexp.MustCompile(`\$\{([^}]*?):(?:([^}]*?):)?([^}]*?)\}`)

// maxProvidedBytes limits what config providers read and return for one file. Each of its references can stand for a megabyte.
const maxProvidedBytes = 16 << 20

// propertyBytes is the memory of a Property without its texts.
const propertyBytes = 40

const providerPackage = "org.apache.kafka.common.config.provider."

// lookup returns the value of a key. Its errors name what was expected, and never contain the content of a file or variable.
type lookup func(l *loader, p provider, path, key string) (string, error)

// providerClasses are the classes that Baton implements.
var providerClasses = map[string]lookup{
	providerPackage + "FileConfigProvider":      lookupInFile,
	providerPackage + "DirectoryConfigProvider": lookupInDirectory,
	providerPackage + "EnvVarConfigProvider":    lookupVariable,
}

// provider is a provider that config.providers defines.
type provider struct {
	name   string
	lookup lookup
	loader *loader
}

// param returns the value of config.providers.NAME.param.PARAM, and the key itself.
func (p provider) param(name string) (value, key string, ok bool) {
	key = "config.providers." + p.name + ".param." + name
	g, ok := p.loader.raw[key]
	return g.value, key, ok
}

// refers reports whether a value refers to a provider that config.providers lists. Anything else is ordinary text, as in a broker: passwords can contain ${.
func (l *loader) refers(value string) bool {
	return slices.ContainsFunc(reference.FindAllStringSubmatch(value, -1), func(m []string) bool { return l.listed(m[1]) })
}

func (l *loader) listed(provider string) bool {
	return slices.Contains(items(l.raw["config.providers"].value, ","), provider)
}

// warnReferences warns about values that look like references, and are not.
func (l *loader) warnReferences() {
	for _, key := range l.order {
		g, given := l.raw[key]
		if m := reference.FindStringSubmatch(g.value); given && m != nil && m[1] != "" && !l.refers(g.value) {
			name := quote(m[1])
			if IsSecret(key) && trim(g.value) != m[0] && !strings.Contains(g.value, `"`+m[0]+`"`) {
				name = Hidden // it can be a part of a password
			}
			l.warn(SeverityWarn, []string{key},
				"%s: %s has a reference to the config provider %s, which is not in config.providers, so it is ordinary text, as in a broker",
				g.where, key, name)
		}
	}
}

// resolve replaces the references in a value. Its errors say what was expected instead of the value.
func (l *loader) resolve(value string) (string, error) {
	if !l.env.providers {
		return "", errors.New("a value without ${…}: config providers are available only if the configuration is read from a file")
	}
	var out strings.Builder
	end := 0
	for _, m := range reference.FindAllStringSubmatchIndex(value, -1) {
		group := func(i int) string {
			if m[2*i] < 0 {
				return ""
			}
			return value[m[2*i]:m[2*i+1]]
		}
		out.WriteString(value[end:m[0]])
		end = m[1]
		name, path, key := group(1), group(2), group(3)
		if !l.listed(name) {
			out.WriteString(value[m[0]:m[1]])
			continue
		}
		if strings.Contains(name+path+key, "${") {
			return "", errors.New("${PROVIDER:PATH:KEY} or ${PROVIDER:KEY} without another ${…} inside")
		}
		p, err := l.provider(name)
		if err != nil {
			return "", err
		}
		if l.provided > maxProvidedBytes {
			return "", fmt.Errorf("at most %d bytes from all config providers together", maxProvidedBytes)
		}
		found, err := p.lookup(l, p, path, key)
		if err != nil {
			return "", fmt.Errorf("%w (config provider %s)", err, name)
		}
		l.provided += len(found)
		out.WriteString(found)
	}
	out.WriteString(value[end:])
	return out.String(), nil
}

// provider finds a provider by its name.
func (l *loader) provider(name string) (provider, error) {
	key := "config.providers." + name + ".class"
	class := trim(l.raw[key].value)
	if class == "" {
		return provider{}, fmt.Errorf("%s, the class of config provider %s, to be set", key, name)
	}
	f, ok := providerClasses[class]
	if !ok {
		return provider{}, fmt.Errorf("a config provider of class FileConfigProvider, DirectoryConfigProvider or EnvVarConfigProvider (%s), because Baton cannot run Java classes; "+
			"config provider %s has class %s", strings.TrimSuffix(providerPackage, "."), name, class)
	}
	return provider{name: name, lookup: f, loader: l}, nil
}

// lookupInFile finds a key in a properties file. Each file is read once, so that values that belong together are of the same
// version of the file.
func lookupInFile(l *loader, p provider, path, key string) (string, error) {
	if path == "" {
		return "", fmt.Errorf("the path of a properties file: ${%s:PATH:KEY}", p.name)
	}
	path, err := p.allowed(path)
	if err != nil {
		return "", err
	}
	props, ok := l.files[path]
	if !ok {
		if props, err = readProperties(path); err != nil {
			return "", fmt.Errorf("a readable properties file: %w", err)
		}
		l.files[path] = props
		for _, x := range props {
			l.provided += len(x.Key) + len(x.Value) + propertyBytes
		}
	}
	i := slices.IndexFunc(props, func(x Property) bool { return x.Key == key })
	if i < 0 {
		return "", fmt.Errorf("key %q in %s, which does not have it", key, path)
	}
	return props[i].Value, nil
}

// readProperties reads a file as FileConfigProvider does: in UTF-8, while server.properties is in ISO-8859-1.
func readProperties(path string) ([]Property, error) {
	data, err := readLimited(path)
	if err != nil {
		return nil, err
	}
	if data, err = plaintext.File(path, data); err != nil {
		return nil, err
	}
	if !utf8.Valid(data) {
		return nil, fmt.Errorf("%s is not in UTF-8", path)
	}
	return parseProperties(data, path, true)
}

// lookupInDirectory returns the content of a regular file whose name is the key.
func lookupInDirectory(_ *loader, p provider, path, key string) (string, error) {
	if path == "" {
		return "", fmt.Errorf("the path of a directory: ${%s:PATH:FILE}", p.name)
	}
	path, err := p.allowed(path)
	if err != nil {
		return "", err
	}
	if key == "" || key == "." || key == ".." || strings.ContainsRune(key, '/') {
		return "", fmt.Errorf("the name of a file in %s, found %q", path, key)
	}
	file := filepath.Join(path, key)
	info, err := os.Stat(file)
	if err == nil && !info.Mode().IsRegular() {
		err = fmt.Errorf("%s is not a regular file", file)
	}
	if err != nil {
		return "", fmt.Errorf("a readable file: %w", err)
	}
	data, err := readLimited(file)
	if err != nil {
		return "", fmt.Errorf("a readable file: %w", err)
	}
	return string(data), nil
}

func lookupVariable(l *loader, p provider, path, key string) (string, error) {
	if path != "" {
		return "", fmt.Errorf("${%s:VARIABLE} without a path", p.name)
	}
	if pattern, param, ok := p.param("allowlist.pattern"); ok {
		allowed, err := regexp.Compile(`^(?:` + pattern + `)$`)
		if err != nil {
			return "", fmt.Errorf("a regular expression in %s that Go supports", param)
		}
		if !allowed.MatchString(key) {
			return "", fmt.Errorf("an environment variable that %s allows; %s does not match it", param, key)
		}
	}
	for _, kv := range l.env.variables {
		if name, value, ok := strings.Cut(kv, "="); ok && name == key {
			return value, nil
		}
	}
	return "", fmt.Errorf("environment variable %s to be set", key)
}

// allowed checks a path against the parameter allowed.paths, and returns the path to read. Like Kafka 3.9, it compares the text of
// the paths, without resolving symbolic links.
func (p provider) allowed(path string) (string, error) {
	list, param, _ := p.param("allowed.paths")
	if list == "" {
		return path, nil
	}
	path = filepath.Clean(path)
	found := false
	for _, dir := range strings.Split(list, ",") {
		if dir = filepath.Clean(trim(dir)); !filepath.IsAbs(dir) {
			return "", fmt.Errorf("absolute paths in %s, found %q", param, dir)
		}
		if _, err := os.Stat(dir); err != nil {
			return "", fmt.Errorf("existing paths in %s: %w", param, err)
		}
		found = found || path == dir || strings.HasPrefix(path, strings.TrimSuffix(dir, "/")+"/")
	}
	if !found {
		return "", fmt.Errorf("a path that %s allows (%s)", param, list)
	}
	return path, nil
}

// readLimited reads a file of at most maxFileBytes.
func readLimited(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // opened for reading
	data, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if err == nil && len(data) > maxFileBytes {
		err = &fs.PathError{Op: "read", Path: path, Err: fmt.Errorf("larger than %d bytes", maxFileBytes)}
	}
	return data, err
}
