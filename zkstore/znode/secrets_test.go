package znode

import (
	"errors"
	"fmt"
	"testing"
)

func TestErrorsOmitCredentials(t *testing.T) {
	for data, want := range map[string]string{
		`secret`:                                     "expected a JSON object",
		`{"version":{"password":"secret"}}`:          `expected "version" to be a 32-bit integer`,
		`{"version":2,"config":"secret"}`:            "expected version 1, found 2",
		`{"config":"secret"}`:                        `expected "config" to be an object`,
		`{"config":{"consumer_byte_rate":"secret"}}`: "expected consumer_byte_rate to be a number",
	} {
		if _, err := DecodeConfig([]byte(data)); err != nil && err.Error() != want {
			t.Errorf("the configuration %s: %v, want %s", data, err, want)
		}
		if _, err := DecodeConsumerRate([]byte(data)); fmt.Sprint(WithoutContent(err)) != want {
			t.Errorf("the rate in %s: %v, want %s", data, WithoutContent(err), want)
		}
	}
	if _, err := DecodeToken([]byte(`{"maxTimestamp":"secret"}`)); fmt.Sprint(err) != `expected "maxTimestamp" to be a 64-bit integer` {
		t.Errorf("a token: %v", err)
	}
	if err := WithoutContent(errors.New("secret")); fmt.Sprint(err) != "invalid content" {
		t.Errorf("an error of another type: %v", err)
	}
}
