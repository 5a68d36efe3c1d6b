package digestmd5

import (
	"strings"
	"testing"
)

// The example of RFC 2831, section 4.
func TestExampleOfTheRFC(t *testing.T) {
	e := exchange{user: "chris", realm: "elwood.innosoft.com", password: "secret", nonce: "OA6MG9tEQGm2hh", cnonce: "OA6MHXh6VqTrRk", uri: "imap/elwood.innosoft.com"}
	if got := e.digest("AUTHENTICATE"); got != "d388dad90d4bbd760a152321f2143af7" {
		t.Error("response", got)
	}
	if got := e.digest(""); got != "ea40f60335c427b5527b84dbabcdfffd" {
		t.Error("rspauth", got)
	}
}

// exchanges were recorded with the classes of Java 17 that ZooKeeper's client and server use.
var exchanges = []struct{ user, password, nonce, cnonce, response, proof string }{
	{"kafka", "secret", "F6gVhkFwNN1wXepxz5AqiQKRYpOZ3RmP+15HekKP", "0yYMd+XOpMVzOJqNRmoRixb5QQ7Om9qvFvgv8x1P",
		"4b39db16919098dd75984cd01ef40bab", "e2bc282aaf673f04a60da9d7c8e46db3"},
	{"élan", "pässwörd", "xgr9trW0GcJzcVjgVSFhwcHAnUzlUMhu8AJT9Lun", "yO9goBBfCvrv+tMdZule6ssnSpQB6MTdI8B/qt9g",
		"dcc8d5e793f40e7632630569e4cde42f", "1c8bac53670193f14a31b331e3d36f54"},
	{"Żółć", "пароль", "4ktDEaif/AEsFJ0fD2xuf47W0cZ+uYuNOeXtsqyQ", "WKLhwjz5ke+9oluZA03SK63o0eQ8jXBbwkzIYhUB",
		"d763b52f1a25038edb7f0afef27f0379", "e191a36db7a2b5c546cd0b23c8f3799f"},
	{"élan", "пароль", "C4uqolQimvFZ1DJOs+9fg1GlDCMnlkn6PeQLxuFT", "wKYz+5OMaNbATdS3jG0Q2sYlkkCpBlWfqUNdcK3a",
		"5407c58996f638134092bdd8560edf81", "0acdc0e535df9dbb6a6ef0693850df31"},
	{`a"b\c`, `d"e\f,=g`, "L1AGN4IMy9IHxYAn4G37rs2bU4zoeR9TfOegjfVZ", "RIU1u4XOD6rsgg5esajggrrRBzPDVkSZG+39L6tP",
		"1e0911dbbe7d20be49369fb69089d97b", "f114f1028008f4c16ee8f0622c61c626"},
	{"kafka@EXAMPLE.COM", "x y", "NNx/Ab99vFEXy9/miuz9tThHtPlNX4dMX/kHkTlA", "LndfNCCWlJzNzH2aUOeJqweZeXzLzGeGKGGDCLN9",
		"685484691ac228ba4bb7a7fd81a55384", "40669af072a83c4315215c0cd9b552d6"},
	{"😀", "😀é", "gh62f9dYCksWK+ql9G7Tm7TJnvLBYw7TAh9yemvV", "xD8vUFOWfn0L82HXu/OTFNAeOAuX+bfKj/Rb55qe",
		"42fd5bdeadc2ff1007da07ccab2bfdb8", "d7b1fb12639b73d222b9c50f36493b6c"},
}

func TestSameAsJava(t *testing.T) {
	for _, x := range exchanges {
		challenge := `realm="zk-sasl-md5",nonce="` + x.nonce + `",charset=utf-8,algorithm=md5-sess`
		if got := string(Challenge(x.nonce)); got != challenge {
			t.Errorf("challenge %s, want %s", got, challenge)
		}
		want := `charset=utf-8,username="` + quote(x.user) + `",realm="zk-sasl-md5",nonce="` + x.nonce + `",nc=00000001,cnonce="` + x.cnonce +
			`",digest-uri="zookeeper/zk-sasl-md5",maxbuf=65536,response=` + x.response + `,qop=auth,authzid="` + quote(x.user) + `"`
		response, proof, err := Respond([]byte(challenge), x.user, x.password, x.cnonce)
		if err != nil || string(response) != want || string(proof) != "rspauth="+x.proof {
			t.Errorf("%s: got %s and %s, %v\nwant %s and %s", x.user, response, proof, err, want, x.proof)
		}
		user, proof, err := Verify([]byte(want), x.nonce, map[string]string{x.user: x.password})
		if err != nil || user != x.user || string(proof) != "rspauth="+x.proof {
			t.Errorf("%s: verified as %q with %s, %v", x.user, user, proof, err)
		}
	}
}

func TestVerifyRejects(t *testing.T) {
	good, _, err := Respond(Challenge("n"), "kafka", "secret", "c")
	if err != nil {
		t.Fatal(err)
	}
	users := map[string]string{"kafka": "secret", "empty": ""}
	for name, response := range map[string]string{
		"another password":  strings.Replace(string(good), "response=", "response=0", 1),
		"another user":      strings.Replace(string(good), `username="kafka"`, `username="empty"`, 1),
		"an unknown user":   strings.Replace(string(good), `username="kafka"`, `username="nobody"`, 1),
		"another nonce":     strings.Replace(string(good), `,nonce="n"`, `,nonce="m"`, 1),
		"another service":   strings.Replace(string(good), "zookeeper/", "kafka/", 1),
		"another realm":     strings.Replace(string(good), `realm="zk`, `realm="x`, 1),
		"no cnonce":         strings.Replace(string(good), `cnonce="c"`, `cnonce=""`, 1),
		"a second username": string(good) + `,username="kafka"`,
		"no text":           "",
		"an open quote":     `username="kafka`,
		"too much":          string(good) + strings.Repeat(" ", MaxMessage),
	} {
		if user, _, err := Verify([]byte(response), "n", users); err == nil {
			t.Errorf("accepted %s as %q", name, user)
		}
	}
	unknown, _, _ := Respond(Challenge("n"), "nobody", "", "c")
	if _, _, err := Verify(unknown, "n", users); err != ErrPassword {
		t.Errorf("an unknown user without a password: %v", err)
	}
}

func TestChallenges(t *testing.T) {
	for challenge, want := range map[string]string{
		`realm="a",realm="b",nonce="n",charset=utf-8,algorithm=md5-sess`:       `realm="a",`,
		`realm="a \"b\"",nonce="n\\",charset=utf-8,algorithm=md5-sess`:         `realm="a \"b\"",nonce="n\\",`,
		`nonce="n" , qop="auth-int, auth", charset=utf-8,algorithm = md5-sess`: `username="u",nonce="n"`,
		`nonce="n",algorithm=md5-sess`:                                         `username="u",nonce="n"`,
		`realm="a",charset=utf-8,algorithm=md5-sess`:                           "error: the server's challenge has no nonce",
		`nonce="n",charset=utf-8,algorithm=md5`:                                "error: the server's challenge has the algorithm",
		`nonce="n",nonce="m",charset=utf-8,algorithm=md5-sess`:                 `error: the server's challenge: "nonce" is there twice`,
		`nonce="n",qop="auth-conf",charset=utf-8,algorithm=md5-sess`:           "error: the server requires encryption",
		`nonce="n`:    `error: the server's challenge: the value of "nonce" does not end`,
		`nonce="n"x`:  `error: the server's challenge: expected a comma`,
		`nonsense`:    "error: the server's challenge: expected name=value",
		"\x00\xff=,=": "error: ",
		"nonce=\"n\\": "error: ",
	} {
		response, _, err := Respond([]byte(challenge), "u", "p", "c")
		got := string(response)
		if err != nil {
			got = "error: " + err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", challenge, got, want)
		}
	}
	if _, _, err := Respond([]byte(`nonce="n",algorithm=md5-sess`), "é", "p", "c"); err == nil {
		t.Error("accepted a name that cannot be sent")
	}
}

func FuzzMessages(f *testing.F) {
	f.Add([]byte(`realm="a",nonce="n",charset=utf-8,algorithm=md5-sess`))
	f.Fuzz(func(_ *testing.T, b []byte) {
		_, _, _ = Respond(b, "u", "p", "c")
		_, _, _ = Verify(b, "n", map[string]string{"u": "p"})
	})
}
