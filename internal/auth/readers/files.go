// Package readers has the login with which readers of admin.listener need no certificate: HTTP basic authentication against a file of
// bcrypt hashes. files.go reads the files, and login.go checks passwords at a bounded cost.
//
// Errors repeat no part of a file, because a password may have been pasted into it.
package readers

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"
	"golang.org/x/crypto/bcrypt"

	"baton/internal/plaintext"
	"baton/internal/yamltext"
)

const (
	maxFileBytes = 1 << 20
	// maxCost takes about a quarter of a second. Anybody who reaches the port can make Baton compute a hash.
	maxCost  = 12
	usersKey = "basic_auth_users"
)

// Users has the bcrypt hashes by user name.
type Users map[string]string

func readText(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close() //nolint:errcheck // opened for reading
	data, err := plaintext.ReadAtMost(f, maxFileBytes)
	if err != nil {
		return "", fmt.Errorf("cannot read %s: %w", path, err)
	}
	text, err := plaintext.File(path, data)
	return string(text), err
}

// ReadUsers reads a web configuration file of Prometheus' exporters, or a file of htpasswd.
func ReadUsers(path string) (Users, error) {
	text, err := readText(path)
	if err != nil {
		return nil, err
	}
	users := Users{}
	if strings.Contains(text, usersKey) {
		err = users.addYAML(text)
	} else {
		err = users.addLines(text)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return users, nil
}

func (u Users) addYAML(text string) error {
	var file map[string]*yaml.Node
	root, _, err := yamltext.Parse(text)
	if err == nil {
		file, err = yamltext.Mapping(root)
	}
	if err != nil { // its text can repeat a key
		return fmt.Errorf(`expected YAML with "%s:" once, and below it a line "NAME: HASH" for each user, indented with spaces`, usersKey)
	}
	list, ok := file[usersKey]
	if !ok || len(file) > 1 { // an operator must not believe that tls_server_config protects the passwords
		return fmt.Errorf("expected only %s, with indented users; admin.security.protocol=SSL switches on TLS", usersKey)
	}
	if list.Kind != yaml.MappingNode && !yamltext.IsNull(list) {
		return fmt.Errorf(`line %d: expected "NAME: HASH", with a space after the colon`, list.Line)
	}
	for i := 0; i+1 < len(list.Content); i += 2 {
		if err := u.add(list.Content[i].Value, list.Content[i+1].Value); err != nil {
			return fmt.Errorf("line %d: %w", list.Content[i].Line, err)
		}
	}
	return nil
}

func (u Users) addLines(text string) error {
	for i, line := range strings.Split(text, "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		name, hash, _ := strings.Cut(line, ":")
		if err := u.add(strings.TrimSpace(name), strings.TrimSpace(hash)); err != nil {
			return fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	return nil
}

var bcryptHash = regexp.MustCompile(`^\$2[aby]\$\d\d\$[./A-Za-z0-9]{53}$`)

func (u Users) add(name, hash string) error {
	switch cost, err := bcrypt.Cost([]byte(hash)); {
	case name == "" || strings.Contains(name, ":") || !bcryptHash.MatchString(hash) || err != nil:
		return errors.New("expected a user name and a bcrypt hash, as `htpasswd -nBC 10 NAME` prints them")
	case cost > maxCost:
		return fmt.Errorf("the hash has the cost %d: expected at most %d", cost, maxCost)
	case u[name] != "":
		return errors.New("expected each user once")
	}
	u[name] = hash
	return nil
}

// ReadLogin reads the file with which a client logs in.
func ReadLogin(path string) (user, password string, _ error) {
	text, err := readText(path)
	if err != nil {
		return "", "", err
	}
	user, password, _ = strings.Cut(strings.Trim(text, "\r\n"), ":")
	if user == "" || password == "" || strings.ContainsAny(user+password, "\r\n") || bcryptHash.MatchString(password) {
		return "", "", fmt.Errorf("%s: expected one line USER:PASSWORD, with the password itself and not its hash", path)
	}
	return user, password, nil
}
