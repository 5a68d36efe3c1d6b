package javacheck_test

import (
	_ "embed"
	"encoding/asn1"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"baton/internal/auth/acl"
	"baton/internal/auth/principal"
	"baton/testbed/e2e/javaprog"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

//go:embed Names.java
var namesSource []byte

const namesPerQuestion = 2000

// sizeAndSeed returns the number of random cases, a million in a soak, and their seed. Two variables of the environment change them.
func sizeAndSeed(t *testing.T, usual int, sizeKey, seedKey string) (int, uint64) {
	t.Helper()
	size, seed := usual, 1
	if tier.Soaking() {
		size = 1_000_000
	}
	for name, n := range map[string]*int{sizeKey: &size, seedKey: &seed} {
		if text := os.Getenv(name); text != "" {
			var err error
			if *n, err = strconv.Atoi(text); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}
	}
	return size, uint64(seed)
}

func namesToCompare(t *testing.T) (count int, r *rand.Rand) {
	t.Helper()
	count, seed := sizeAndSeed(t, 50_000, "BATON_NAMES", "BATON_NAMES_SEED")
	return count, rand.New(rand.NewPCG(seed, 0))
}

func startNames(t *testing.T) *javaprog.Program {
	t.Helper()
	return javaprog.Start(t, kafka.DefaultVersion, "Names", map[string][]byte{"Names.java": namesSource})
}

// javaNames reads an answer. ok is false where Java has an exception.
func javaNames(t *testing.T, answer string) (out []javaName) {
	t.Helper()
	for len(answer) > 0 {
		if answer[0] != '=' {
			out, answer = append(out, javaName{exception: answer[0]}), answer[1:]
			continue
		}
		end := strings.IndexAny(answer[1:], "=!-") + 1
		if end == 0 {
			end = len(answer)
		}
		text, err := hex.DecodeString(answer[1:end])
		must(t, err)
		out, answer = append(out, javaName{text: string(text)}), answer[end:]
	}
	return out
}

type javaName struct {
	text      string
	exception byte // ! or -
}

// der encodes a value.
func der(tag byte, content ...byte) []byte {
	n := len(content)
	switch {
	case n < 0x80:
		return append([]byte{tag, byte(n)}, content...)
	case n < 0x100:
		return append([]byte{tag, 0x81, byte(n)}, content...)
	case n < 0x10000:
		return append([]byte{tag, 0x82, byte(n >> 8), byte(n)}, content...)
	}
	return append([]byte{tag, 0x83, byte(n >> 16), byte(n >> 8), byte(n)}, content...)
}

var (
	attributeTypes = []string{
		"550403", "550403", "550406", "550407", "550408", "550409", "55040a", "55040b", "0992268993f22c640101", "0992268993f22c640119", // with a name
		"550405", "55040c", "55042a", "550404", "55042e", "2a864886f70d010901", "2a864886f70d010902", "2b060104018237", "2a", "00", "8837", "5504ffffffff7f",
		"2a83ffffffffffffffffff7f", // too large for an integer
	}
	stringTags = []byte{12, 12, 12, 19, 19, 22, 20, 27, 30, 28, 26, 18, 25, 21, 4, 2, 1, 3, 5, 23, 24, 0x30, 0x31, 0x80, 0xa0, 0x2c, 0x0a}
	nameParts  = []string{"a", "b", "kafka", "Acme, Inc.", " ", " ", "#", "=", "+", "<", ">", ";", `"`, `\`, ",", "/", "\x00", "\n", "\r", "\t", "\x1f", "\x7f",
		"é", "ß", "İ", "Σ", "ΑΣ", "ǆ", "\u0085", "\u00a0", "\u2028", "\ufeff", "\ufffd", "日本", "😀", "\U0001d4d0",
		"\xed\xa0\x80", "\xed\xbf\xbf", "\xed\xa0", "\xff", "\xc0\x80", "\xe0\x80\x80", "\xe3\x81", "\xf0\x9f\x98", "\xf0\x9f", "\xf4\x90\x80\x80", "\xf0\x80\x80\x80", "\x80", "\xc3", "\xf8\x88\x80\x80\x80"}
)

func randomValue(r *rand.Rand) []byte {
	var b []byte
	parts := r.IntN(5)
	if r.IntN(5000) == 0 {
		parts = 20_000
	}
	for range parts {
		switch r.IntN(8) {
		case 0:
			b = append(b, byte(r.IntN(256)))
		case 1:
			b = append(b, string(rune(r.IntN(0x3000)))...)
		default:
			b = append(b, pick(r, nameParts)...)
		}
	}
	return b
}

// randomAttributeValue leaves out, if asked to, what Java 25 decodes in another way than the Javas that Kafka 3.9 supports.
func randomAttributeValue(r *rand.Rand, sameInEachJava bool) []byte {
	tag, value := pick(r, stringTags), randomValue(r)
	isASCII := !slices.ContainsFunc(value, func(b byte) bool { return b >= utf8.RuneSelf })
	if sameInEachJava && (tag == asn1.TagBMPString || slices.Contains([]byte{19, 20, 22, 27}, tag) && !isASCII) {
		tag = asn1.TagUTF8String
	}
	return der(tag, value...)
}

// decodesByType reports whether Java reads the bytes of a T61String as ISO 8859-1.
func decodesByType(t *testing.T, java *javaprog.Program) bool {
	commonName := append(der(6, 0x55, 4, 3), der(asn1.TagT61String, 0xe9)...)
	return javaNames(t, ask(t, java, "subjects %x", der(0x30, der(0x31, der(0x30, commonName...)...)...)))[0].text == "CN=é"
}

func randomSubject(r *rand.Rand, sameInEachJava bool) []byte {
	var subject []byte
	for range r.IntN(5) {
		var rdn []byte
		for range 1 + r.IntN(4)/3*r.IntN(4) {
			oid, err := hex.DecodeString(pick(r, attributeTypes))
			if err != nil {
				panic(err)
			}
			rdn = append(rdn, der(0x30, append(der(6, oid...), randomAttributeValue(r, sameInEachJava)...)...)...)
		}
		subject = append(subject, der(0x31, rdn...)...)
	}
	return der(0x30, subject...)
}

// TestSubjects compares the names of certificates with those of X500Principal.
func TestSubjects(t *testing.T) {
	count, r := namesToCompare(t)
	java := startNames(t)
	invalid, isNewJava := 0, decodesByType(t, java)
	for done := 0; done < count; done += namesPerQuestion {
		subjects, question := make([][]byte, namesPerQuestion), strings.Builder{}
		for i := range subjects {
			subjects[i] = randomSubject(r, isNewJava)
			fmt.Fprintf(&question, " %x", subjects[i])
		}
		for i, want := range javaNames(t, ask(t, java, "subjects%s", question.String())) {
			got, err := principal.DistinguishedName(subjects[i])
			if want.exception != 0 {
				invalid++
			}
			if (err != nil) != (want.exception != 0) || got != want.text {
				t.Fatalf("the subject %.1000x\nis %.1000q, %v\nin Java %.1000q %c", subjects[i], got, err, want.text, want.exception)
			}
		}
	}
	t.Logf("%d names are the same, %d of them invalid", count, invalid)
}

var patternParts = []string{
	"a", "b", "k", "K", "s", "CN=", "O=", "C=", ",", "é", "ß", "İ", "日", "😀", "-", " ", "]", "}", "&", "#", ":", "<", "=", "!", "~", "0", "1", "_",
	".", ".*", ".*", ".*?", ".+", "([^,]*)", "(.*?)", "(.*)", "^", "$", "|", "(a|b)", "(?:a|ab)", "(a*)*", "(a|b*)+", "(|a)*", "(a??)*", "(?i)", "(?-i)", "(?s)", "(?i:k)", "(?is-s:S.)", "(?<n>.)",
	"a*", "k+", "[ab]?", ".??", "a*?", "b+?", "(.){2}", ".{0,2}", ".{1,}", "a{0}",
	`\.`, `\,`, `\/`, `\\`, `\d`, `\D`, `\w`, `\W`, `\s`, `\S`, `\t`, `\n`, `\r`, `\x41`, `\x{1f600}`, `\u00e9`, `\b`, `\B`, `\A`, `\z`, `\Z`, `\-`, `\é`, `\e`, `\a`, `\f`,
	"[a-z]", "[^,]", "[]a]", "[^]a]", "[a-]", "[-a]", `[\w-.]`, `[\d-z]`, `[\s\S]`, `[^\s]`, "[a&b]", "[Z-b]", "[^^]", "[a^]", `[\]]`, "[é-í]", "[k]", "[^K]", `[^\W]`, `[^\D,]`, "[(]", "[ -~]", `[\x41-\x{5a}]`, "[^\\S ]",
}

// rareParts are incomplete, invalid or not supported.
var rareParts = []string{
	"(", ")", "(", ")", "(?i:", "(?<n>", "(?m)", "*", "+", "?", "??", "*?", "{2}", "{0,2}", "*+", "{", "{a", "{,2}", "{2,1}",
	`\1`, `\k<n>`, `\p{L}`, `\Q`, `\E`, `\0`, `\cA`, `\x4`, `\G`, `\R`, "[a&&b]", "[a[b]]", "[z-a]", "[", "[[:alpha:]]", `[\b]`, "[&&]", "(?=a)", "(?!a)", "(?<=a)", "(?<!a)", "(?>a)", "(?x)", "(?u)", "(?d)", "(?U)", "(?P<x>a)", "(?", "(?<a_b>x)", "(?<n>x)",
}

var replacementParts = []string{"a", "B", "é", "$1", "$1", "$1", "$2", "$3", "$12", "$01", "$0", "${n}", "${x}", "$", "$a", `\$`, `\\`, `\/`, `\a`, "@", "ß", "$99999999999", ",", "x"}

func randomText(r *rand.Rand, parts []string, most int) string {
	var b strings.Builder
	for range r.IntN(most + 1) {
		b.WriteString(pick(r, parts))
	}
	return b.String()
}

func randomPattern(r *rand.Rand) string {
	var b strings.Builder
	for range r.IntN(7) {
		if r.IntN(12) == 0 {
			b.WriteString(pick(r, rareParts))
		} else {
			b.WriteString(pick(r, patternParts))
		}
	}
	return b.String()
}

func randomRule(r *rand.Rand) string {
	switch r.IntN(20) {
	case 0:
		return "DEFAULT"
	case 1:
		return pick(r, []string{"", " ", "default", "RULE:a/b", "RULE:a", "RULE:a/b/c", "RULE:a/b/LU", "RULE:a/b/Lx", "DEFAULTx", "RULE:", "RULE://", "RULE:a/b//"})
	}
	pattern := randomPattern(r)
	switch r.IntN(4) {
	case 0: // the usual ones
		pattern = pick(r, []string{"^CN=(.*?),O=.*$", "^CN=(.*?),.*$", ".*CN=([^,]*).*", "CN=(.*),O=(.*)", "^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$", "(.*)", "(.)*.*"})
	case 1:
		pattern += ".*"
	}
	return "RULE:" + pattern + "/" + randomText(r, replacementParts, 3) + "/" + pick(r, []string{"", "", "L", "U"})
}

func randomName(r *rand.Rand) string {
	if r.IntN(3) == 0 {
		return randomText(r, []string{"a", "b", "k", "K", "\u212a", "s", "\u017f", "é", "É", "ß", "İ", "ı", "Σ", "日", "😀", "-", " ", ",", "\n", "\r", "\v", "\u0085", "\u2028", "CN=", "O=", "$1", `\`, "]", "_", "0"}, 6)
	}
	return "CN=" + randomText(r, []string{"a", "b", "Kafka", ".", "é", " ", `\,`, "ΑΣ"}, 4) + pick(r, []string{"", ",O=Org", ",O=Org", ",O=Org,C=DE"})
}

// TestMappingRules compares random rules with Kafka's. Rules that Baton does not support are counted: most of them do not exist in practice.
func TestMappingRules(t *testing.T) {
	count, r := namesToCompare(t)
	java := startNames(t)
	const namesPerRules = 10
	var mapped, failed, invalid, unsupported, undecided, differences int
	differs := func(format string, args ...any) {
		t.Helper()
		t.Errorf(format, args...)
		if differences++; differences == 40 {
			t.FailNow()
		}
	}
	for done := 0; done < count; done += namesPerQuestion {
		type set struct {
			text  string
			names []string
		}
		var sets []set
		var question strings.Builder
		for range namesPerQuestion / namesPerRules {
			s := set{text: randomRule(r)}
			for range r.IntN(3) {
				s.text += pick(r, []string{",", ", ", " , ", " ", ""}) + randomRule(r)
			}
			if s.text == "" {
				s.text = ","
			}
			fmt.Fprintf(&question, " %x", s.text)
			for range namesPerRules {
				s.names = append(s.names, randomName(r))
				fmt.Fprintf(&question, "/%x", s.names[len(s.names)-1])
			}
			sets = append(sets, s)
		}
		answers := javaNames(t, ask(t, java, "map%s", question.String()))
		for _, s := range sets {
			rules, err := principal.ParseRules(s.text)
			if answers[0].exception == '-' {
				answers = answers[1:]
				if invalid++; err == nil {
					differs("Kafka rejects the rules %q", s.text)
				}
				continue
			}
			if err != nil {
				if unsupported++; !strings.Contains(err.Error(), "Baton does not support") {
					differs("Kafka accepts the rules %q: %v", s.text, err)
				}
				answers = answers[namesPerRules:]
				continue
			}
			for _, name := range s.names {
				want := answers[0]
				answers = answers[1:]
				got, ok := rules.Apply(name)
				switch {
				case ok == (want.exception == 0) && got == want.text:
					if mapped++; !ok {
						failed++
					}
				case !ok && undecidable(s.text, name):
					undecided++
				default:
					differs("the rules %q\nmap %q to %q, %v\nin Kafka to %q %c", s.text, name, got, ok, want.text, want.exception)
				}
			}
		}
	}
	t.Logf("%d names are mapped as by Kafka (%d logins fail), %d are rejected because Go might decide otherwise; %d sets of rules are invalid, %d are not supported",
		mapped, failed, undecided, invalid, unsupported)
}

// undecidable reports whether rules have parts whose results Go does not have for all names: the authentication fails then.
func undecidable(rules, name string) bool {
	if name == "" && strings.Contains(rules, "m") || strings.ContainsFunc(name, func(r rune) bool { return r == 'Σ' || r > 0xffff }) {
		return true
	}
	return strings.ContainsFunc(name, func(r rune) bool { return r > '~' || r < ' ' }) &&
		(strings.Contains(rules, "$") || strings.Contains(rules, "(?m)") || strings.Contains(rules, `\b`) || strings.Contains(rules, `\B`) || strings.Contains(rules, `\Z`))
}

// TestHosts compares the hosts of ACLs with those of Java.
func TestHosts(t *testing.T) {
	count, r := namesToCompare(t)
	java := startNames(t)
	for done := 0; done < count; done += namesPerQuestion {
		addresses, question := make([]netip.Addr, namesPerQuestion), strings.Builder{}
		for i := range addresses {
			var b [16]byte
			for j := range b {
				if r.IntN(2) == 0 {
					b[j] = byte(r.IntN(256))
				}
			}
			switch r.IntN(4) {
			case 0:
				addresses[i] = netip.AddrFrom4([4]byte(b[:4]))
			case 1:
				addresses[i] = netip.AddrFrom16(netip.AddrFrom4([4]byte(b[:4])).As16())
			default:
				addresses[i] = netip.AddrFrom16(b)
			}
			fmt.Fprintf(&question, " %x", addresses[i].AsSlice())
		}
		for i, want := range javaNames(t, ask(t, java, "hosts%s", question.String())) {
			if got := acl.HostText(addresses[i]); got != want.text {
				t.Fatalf("%s is %s, in Java %s", addresses[i], got, want.text)
			}
		}
	}
	t.Logf("%d hosts are the same", count)
}
