package phrase

import "testing"

func TestNames(t *testing.T) {
	for _, c := range [][2]string{
		{Printable("zoné 1\x1b[2J\r\n\t\u009b\u202e\xff"), "zoné 1�[2J������"},
		{Quote("User:CN=a,O=b"), "User:CN=a,O=b"},
		{Quote("User:CN=a, O=b"), "'User:CN=a, O=b'"},
		{QuoteWords("ktadd a@B"), `"ktadd a@B"`},
		{QuoteWords("ktadd A$@B"), `'ktadd A$@B'`},
		{Explain("a b;c-0"), "baton explain 'a b;c-0'"},
		{Explain("-a-0"), "baton explain -- '-a-0'"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
}
