package clientprops

import (
	"strings"
	"testing"
)

const withoutLogin = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\n"

func TestLoginInAJAASFile(t *testing.T) {
	const other = `org.apache.kafka.common.security.plain.PlainLoginModule required username="bob" password="x";`
	good := write(t, "\ufeff// for the tools\r\nKafkaClient {\r\n\t"+other+"\r\n\t"+scram+"\r\n};")
	bob, zooKeeper := write(t, "KafkaClient { "+other+" };"), write(t, "Client { "+other+" };")
	for _, c := range []struct{ line, ofCommand, options string }{
		{"", good, "-D" + jaasKey + "=" + bob},
		{"", zooKeeper, "-Xmx1g -D" + jaasKey + "=" + bob + ` -D` + jaasKey + `=="file:` + good + `"`},
		{jaasKey + "=" + good, bob, ""},
		{loginKey + "=" + scram, bob, "-D" + jaasKey + "=/none"},
	} {
		f, err := Read(write(t, withoutLogin+c.line), []string{"KAFKA_OPTS=" + c.options}, func() (string, error) { return c.ofCommand, nil })
		if err != nil || f.SASL.User != "alice" || f.SASL.Password.Reveal() != secret {
			t.Errorf("%+v: user %q, %v", c, f.SASL.User, err)
		}
	}
}

func TestMistakesInALogin(t *testing.T) {
	in := func(text string) string { return withoutLogin + jaasKey + "=" + write(t, text) }
	for _, c := range [][2]string{
		{in("KafkaServer { " + scram + " };"), "there is no section KafkaClient in /"},
		{in("KafkaClient { " + scram + " }"), ":1: expected ; after the }"},
		{in("\nKafkaClient { " + strings.Replace(scram, "username", "user", 1) + " };"), ":2: KafkaClient: expected org."},
		{in("KafkaClient { " + strings.Replace(scram, "alice", "${user}", 1) + " };"), "username refers to a Java system property"},
		{withoutLogin + jaasKey + "=/none", "open /none"},
		{"security.protocol=sasl_ssl\nsasl.mechanisms=PLAIN\nsasl.username=a\nsasl.password=" + secret, "a setting of kcat"},
		{strings.TrimSpace(withoutLogin) + " \\\n" + loginKey + "=" + scram, "a line that does not end with"},
		{"security.protocol=SSL\\\nssl.key.password: " + secret, "a line that does not end with"},
	} {
		_, err := Read(write(t, c[0]), nil, nil)
		if err == nil || !strings.Contains(err.Error(), c[1]) || strings.Contains(err.Error(), secret) {
			t.Errorf("%v, want %q", err, c[1])
		}
	}
}
