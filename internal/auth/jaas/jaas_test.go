package jaas

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"
)

// brokerFile is a file as brokers have it.
const brokerFile = `// brokers and clients
KafkaServer {
    org.apache.kafka.common.security.plain.PlainLoginModule required
    username="admin"   /* for other brokers */
    password="admin-secret"
    user_admin="admin-secret"
    user_alice="alice;}\"secret\\";
};

Client {
    org.apache.zookeeper.server.auth.DigestLoginModule REQUIRED
    username=kafka
    password="zk secret";
};
`

func TestParse(t *testing.T) {
	want := []Context{
		{"KafkaServer", 2, []Module{{"org.apache.kafka.common.security.plain.PlainLoginModule", "required",
			Options{"username": "admin", "password": "admin-secret", "user_admin": "admin-secret", "user_alice": `alice;}"secret\`}, 3}}},
		{"Client", 10, []Module{{"org.apache.zookeeper.server.auth.DigestLoginModule", "required", Options{"username": "kafka", "password": "zk secret"}, 11}}},
	}
	wide := func(mark string) string {
		var b strings.Builder
		for _, u := range utf16.Encode([]rune(mark + brokerFile)) {
			b.Write([]byte{byte(u), byte(u >> 8)})
		}
		return b.String()
	}
	for name, text := range map[string]string{
		"as it is": brokerFile, "CRLF": strings.ReplaceAll(brokerFile, "\n", "\r\n"), "CR": strings.ReplaceAll(brokerFile, "\n", "\r"),
		"byte-order mark": "\ufeff" + brokerFile, "UTF-16 with a mark": wide("\ufeff"), "no newline at the end": strings.TrimSpace(brokerFile),
	} {
		got, err := Parse(strings.NewReader(text), "jaas.conf")
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

// TestParsesAsJava has cases in which Java's parser may surprise.
func TestParsesAsJava(t *testing.T) {
	value := func(text string) string { return "C { M required x=" + text + "; };" }
	for text, want := range map[string]string{
		value(`"a\tb\101\0q\q\477"`):    "a\tbA\x00qq'7",
		value(`a-b.c_1`):                "a-b.c_1",
		value(`"a/b//c"`):               "a/b//c",
		value(`""`):                     "",
		value(`"ü€"`):                   "ü€",
		value("\"no end\n"):             "no end",
		"C{M required x=a/comment\n;};": "a",
		"C{M Optional x=a x = b;};":     "b",
	} {
		got, err := Parse(strings.NewReader(text), "f")
		if err != nil || got[0].Modules[0].Options["x"] != want {
			t.Errorf("%q: %q, %v", text, got[0].Modules[0].Options["x"], err)
		}
	}
	if got, err := Parse(strings.NewReader(" // nothing\n/* … */ "), "f"); len(got) != 0 || err != nil {
		t.Error(got, err)
	}
	if got, err := Parse(strings.NewReader("A {\n};\nB { X required; Y optional; };"), "f"); len(got) != 2 || len(got[0].Modules) != 0 || len(got[1].Modules) != 2 || err != nil {
		t.Error(got, err)
	}
}

func TestMistakes(t *testing.T) {
	const module = "Client {\n  M required\n  username=\"u\"\n  password="
	for text, want := range map[string]string{
		"Client\n{ M requird x=y; };":       `f:2: expected required, requisite, sufficient or optional after the class of the login module, found "requird"`,
		"Client M required;":                `f:1: expected { after the name of the context, found "M"`,
		"Client { M x=y; };":                `f:1: expected required, requisite, sufficient or optional after the class of the login module, found "x"`,
		"zookeeper.connect=a:1":             "f:1: expected { after the name of the context, found =",
		"# comment":                         "f:1: expected the name of a context, such as Client, found # (comments begin with //)",
		module + "\"secret\"\n};":           `f:5: expected an option (name="value"), or ; after the last one, found }`,
		module + "\"secret\";\n}":           "f:5: expected ; after the } of a context, found the end of the file",
		module + "\"secret\";\n}\nOther {":  "f:6: expected ; after the } of a context, found another word",
		module + "secret word;\n};":         "f:4: expected = after the name of an option, found ;",
		module + "secret#word;\n};":         `f:4: expected an option (name="value"), or ; after the last one, found # (comments begin with //)`,
		module + "secret@word;\n};":         `f:4: expected an option (name="value"), or ; after the last one, found a character that needs quotes`,
		module + "1234;\n};":                `f:4: expected the value of an option, in "quotes" unless it has only letters, found a number without quotes`,
		module + "'secret';\n};":            `f:4: expected the value of an option, in "quotes" unless it has only letters, found a character that needs quotes`,
		module + "\"secret;\n};":            `f:5: expected an option (name="value"), or ; after the last one, found }; the text in line 4 has no closing quote`,
		module + "\"se\"cret\";\n};":        `f:4: expected = after the name of an option, found a text in quotes; the text in line 4 has no closing quote`,
		module + "/secret;\n};":             `f:5: expected the value of an option, in "quotes" unless it has only letters, found }`,
		"A { M required; };\n\nA { };":      "f:3: expected each context once, found a second one with the name of the context in line 1",
		`A { "" required; };`:               `f:1: expected the class of a login module, or }, found ""`,
		"A {":                               "f:1: expected the class of a login module, or }, found the end of the file",
		"A { M required /* open":            `f:1: expected an option (name="value"), or ; after the last one, found the end of the file`,
		strings.Repeat(" ", maxBytes) + "A": "f: not a JAAS file: larger than 1048576 bytes",
	} {
		got, err := Parse(strings.NewReader(text), "f")
		if err == nil || err.Error() != want || got != nil {
			t.Errorf("%.60q: got  %v\nwant %s", text, err, want)
		}
		if err != nil && (strings.Contains(err.Error(), "secret") || strings.Contains(err.Error(), "1234")) {
			t.Errorf("%q shows a password: %v", text, err)
		}
	}
}

func TestValue(t *testing.T) {
	o := Options{"plain": "$a{b}", "separator": "a${/}b", "double": "${{a}}", "open": "${a", "property": "x${zk.secret}"}
	for name, want := range map[string]string{"plain": "$a{b}", "separator": "a/b", "double": "${{a}}", "open": "${a", "none": ""} {
		if got, err := o.Value(name); got != want || err != nil {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	if got, err := o.Value("property"); got != "" || err == nil || strings.Contains(err.Error(), "secret") {
		t.Error(got, err)
	}
}

func TestOptionsAreHidden(t *testing.T) {
	got, err := Parse(strings.NewReader(brokerFile), "f")
	if err != nil {
		t.Fatal(err)
	}
	asJSON, err := json.Marshal(got)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{fmt.Sprint(got), fmt.Sprintf("%+v %#v %q %x", got, got, got[0].Modules[0].Options, got[0].Modules[0].Options), string(asJSON)} {
		if strings.Contains(text, "secret") || strings.Contains(text, fmt.Sprintf("%x", "secret")) {
			t.Error(text)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(brokerFile, "x")
	f.Add("C { M required a=\"", "\\")
	f.Add("C { M required a=b/*", "*/;};")
	f.Add("0", "\x00")
	f.Fuzz(func(t *testing.T, text, password string) {
		contexts, err := Parse(strings.NewReader(text), "f")
		if err != nil && contexts != nil {
			t.Error("contexts and an error")
		}
		var syntax *SyntaxError
		if errors.As(err, &syntax) && (syntax.Line < 1 || syntax.Line > len(text)+1) {
			t.Errorf("line %d", syntax.Line)
		}
		// A password with quotes and escapes reads back, and an error that follows it does not show it.
		quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`)
		if password = strings.ToValidUTF8(password, ""); len(password) > maxBytes/4 || strings.Contains(password, "\x00") {
			return // such a file is too long, or no text
		}
		module := "C { M required password=\"" + quote.Replace(password) + "\""
		contexts, err = Parse(strings.NewReader(module+";};"), "f")
		if err != nil || contexts[0].Modules[0].Options["password"] != password {
			t.Errorf("%q: %v", password, err)
		}
		want := `f:1: expected an option (name="value"), or ; after the last one, found }`
		if _, err := Parse(strings.NewReader(module+"}"), "f"); err == nil || err.Error() != want {
			t.Errorf("%q: %v", password, err)
		}
	})
}

func TestParseModule(t *testing.T) {
	const class = "org.apache.kafka.common.security.plain.PlainLoginModule"
	m, err := ParseModule(class + " Required\n username='kafka' password=\"it's\" user_a=b; // comment")
	if want := (Module{class, "required", Options{"username": "kafka", "password": "it's", "user_a": "b"}, 1}); err != nil || !reflect.DeepEqual(m, want) {
		t.Errorf("%v, %v", m, err)
	}
	for text, want := range map[string]string{
		"": "expected the class of a login module, found the end of the value", class: "expected required, requisite, sufficient or optional",
		class + " required username=secret7531": "or ; after the last one, found the end of the value", class + " required password=7531;": "found a number without quotes",
		class + " required; " + class + " required;": "expected one login module, found more text after its ;", "secret7531 secret7531;": "found another word",
	} {
		_, err := ParseModule(text)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "7531") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func FuzzParseModule(f *testing.F) {
	f.Add(`a.B required c="d" e='f' g=h;`)
	f.Add(`a required b="c\`)
	f.Fuzz(func(t *testing.T, text string) {
		m, err := ParseModule(text)
		if err == nil && (m.Class == "" || m.Options == nil) {
			t.Errorf("%q: %+v", text, m)
		}
	})
}
