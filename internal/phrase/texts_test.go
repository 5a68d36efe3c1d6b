package phrase

import (
	"testing"
)

func TestListsLengthsAndDurations(t *testing.T) {
	names, ids := []string{"a", "b", "c"}, []int32{3, 4, 5}
	for _, c := range []struct{ got, want string }{
		{Some(names, 3, 3), "a, b, c"},
		{Some(names, 2, 3), "a, b and 1 more"},
		{Some(names, 5, 2003), "a, b, c and 2,000 more"},
		{Brokers(ids), "brokers 3, 4 and 5"},
		{BrokerList(ids[:1], 2), "broker 3"},
		{BrokerList(ids, 2), "brokers 3, 4 and 1 more"},
		{Shorten("äöü", 3), "äöü"},
		{Shorten("äöü", 2), "ä…"},
		{ShortenBytes("äöü", 3), "ä…"},
		{Duration(119), "119 seconds"},
		{Duration(150), "3 minutes"},
		{Duration(72 * 3600), "3 days"},
		{AtLeast(72*3600 - 1), "71 hours"},
		{AtLeast(-5), "0 seconds"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
