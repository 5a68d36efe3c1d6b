package javacheck_test

import (
	"encoding/hex"
	"strings"
	"testing"

	"baton/internal/auth/principal"
)

var (
	kerberosRules = []string{
		"DEFAULT", "", "RULE:[1:$1]", "RULE:[2:$1]", "RULE:[1:$1@$0](.*@EXAMPLE.TEST)s/@.*//,DEFAULT", "RULE:[2:$1/$2@$0](kafka/.*@EXAMPLE.TEST)s/.*/kafka/",
		"RULE:[1:$1@$0](.*@EXAMPLE.TEST)s/@.*///L,DEFAULT", "RULE:[1:$1]/U", "RULE:[1:$1]s/a/b/g", "RULE:[1:$1]s/a/b/", "RULE:[2:$1;$2](kafka;.*)s/;.*//", "RULE:[2:$1$2]",
		"RULE:[1:$1](a.*)", "RULE:[1:$2]", "RULE:[1:$1@$0]", "RULE:[1:$1@$0]s/@.*//,RULE:[2:$1@$0]s/@.*//", "rule:[1:$1]", "RULE:[:$1]", "RULE:[1:$1]s/(a)(.*)/$2$1/",
		"RULE:[1:$1]s/^/x/", "RULE:[1:$1]s/$/x/g", "RULE:[1:$1]s/x*/-/", "RULE:[1:$1]s/x*/-/g", "DEFAULT,RULE:[1:$1]", "RULE:[1:$1]()", "RULE:[1:$1]L", "RULE:[1:$1]s/a{1,2}/b/",
		"RULE:[1:x$1y$0](.*)s/@//", "RULE:[1:$1]s/[^a-z]//g/L", "RULE:[2:$2]", "RULE:[1:$]", "RULE:[1:$1]s/b/$1/", "RULE:[1:$1]s/(b)/$2/", "RULE:[1:$1]s/(b)/$2/g",
		"RULE:[1:$1]s/(b)/$12/g", `RULE:[1:$1]s/b/\\$/`, "RULE:[1:$1]s/$/$/",
	}
	kerberosNames = []string{
		"alice@EXAMPLE.TEST", "alice", "Alice@EXAMPLE.TEST", "kafka/localhost@EXAMPLE.TEST", "kafka/localhost@OTHER.TEST", "alice@OTHER.TEST", "a/b/c@EXAMPLE.TEST", "@EXAMPLE.TEST",
		"a@b@EXAMPLE.TEST", "/x@EXAMPLE.TEST", "a/@EXAMPLE.TEST", "a b@EXAMPLE.TEST", "aabbaa@EXAMPLE.TEST", "kafka/localhost", "ÄÖx@EXAMPLE.TEST", "a$1@EXAMPLE.TEST",
		`a\@EXAMPLE.TEST`, "bob.x@EXAMPLE.TEST", "@", "",
	}
)

// TestKerberosUsers: Baton makes the same user names of principals as KerberosShortNamer.
func TestKerberosUsers(t *testing.T) {
	java := startNames(t)
	for _, text := range kerberosRules {
		words := []string{hex.EncodeToString([]byte(text))}
		for _, name := range kerberosNames {
			words = append(words, hex.EncodeToString([]byte(name)))
		}
		answer, err := java.Ask("users %s", strings.Join(words, "/"))
		must(t, err)
		theirs := javaNames(t, answer)
		rules, err := principal.ParseKerberosRules(text, "EXAMPLE.TEST")
		if invalid := theirs[0].exception == '-'; invalid || err != nil {
			if !invalid || err == nil {
				t.Errorf("%s: Java answers %s, Baton %v", text, answer, err)
			}
			continue
		}
		for i, name := range kerberosNames {
			if user, ok := rules.Apply(name); ok != (theirs[i].exception == 0) || ok && user != theirs[i].text {
				t.Errorf("%s, %s: Baton has %q (%t), Java %+v", text, name, user, ok, theirs[i])
			}
		}
	}
}
