package znode

import (
	"fmt"
	"reflect"
	"testing"
)

// The cache returns the same as DecodeState, for any version, and is limited.
func TestStateCache(t *testing.T) {
	var c StateCache
	for i := range 3 * maxCachedStates {
		data := []byte(stateText(i % (maxCachedStates + 10)))
		if i%7 == 0 {
			data = fmt.Appendf(nil, `{"isr":[%d]}`, i)
		}
		want, wantErr := DecodeState(data, int32(i))
		for range 2 {
			got, err := c.state(data, int32(i))
			if !reflect.DeepEqual(got, want) || fmt.Sprint(err) != fmt.Sprint(wantErr) {
				t.Fatalf("%s: got %+v, %v, want %+v, %v", data, got, err, want, wantErr)
			}
			_ = append(got.ISR, 99)
		}
		if len(c.states) > maxCachedStates {
			t.Fatalf("%d are remembered", len(c.states))
		}
	}
}
