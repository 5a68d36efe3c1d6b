package principal

import (
	"encoding/hex"
	"testing"
	"unicode/utf8"
)

// Clients send certificates before Baton knows who they are.
func FuzzDistinguishedName(f *testing.F) {
	for _, text := range []string{"3000", "300f310d300b060355040313046b616679", "300f310d300b060355040c1e040061ff00", "3003310130"} {
		der, err := hex.DecodeString(text)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(der)
	}
	f.Fuzz(func(t *testing.T, der []byte) {
		if name, err := DistinguishedName(der); !utf8.ValidString(name) || err != nil && name != "" {
			t.Errorf("%x is %q, %v", der, name, err)
		}
	})
}

func FuzzRules(f *testing.F) {
	f.Add("RULE:^CN=(.*?),.*$/$1/L,DEFAULT", "CN=kafka,O=Acme")
	f.Add(`RULE:(?i)[^\w-]*(?:a|\x{41})\b.{2,}/${x}\$$2/U`, "é\n")
	f.Fuzz(func(t *testing.T, rules, name string) {
		r, err := ParseRules(rules)
		if err != nil || !utf8.ValidString(name) || !utf8.ValidString(rules) {
			return
		}
		if got, ok := r.Apply(name); !ok && got != "" || !utf8.ValidString(got) {
			t.Errorf("%q is %q, %v", name, got, ok)
		}
	})
}
