package secure

import (
	"crypto/ecdsa"
	"encoding/pem"
	"testing"
)

// A key without encryption, and the same one from openssl pkcs8 -topk8 -v1 PBE-SHA1-3DES -passout pass:secret.
const (
	plainKey = `-----BEGIN PRIVATE KEY-----
MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgEa2hOFdKV9hEAmPQ
18DvJf/Tbp2rorTV4nGTp807zSmhRANCAATemFfwVqgxygdF0++3ikxb8BCxeRPf
imcyWN+ER9NIdU+CJ5KLllRWsKfXkuVMg+IkZSNAslnWBdLyL78CIs52
-----END PRIVATE KEY-----`
	tripleDESKey = `-----BEGIN ENCRYPTED PRIVATE KEY-----
MIGxMBwGCiqGSIb3DQEMAQMwDgQIcmjofkG37qACAggABIGQBKZpaV+UWDQ2/uhL
UqSj3ufdtycJNhZ6dPL9NZnWUVSZmscLHbUCbRYo7Vqq+pWVKSqsheI/HOy4v6Mz
1yrufMBrfq7RuN0ohy0xHhvsuOvpSAnUA89KlTW/l+aEfAKUakDcqaYIZJ30hCo4
iNsq7fFVyvQLW/s75cpKR6Jm2rePIGHAgJfFq31qinG/naIH
-----END ENCRYPTED PRIVATE KEY-----`
)

func TestTripleDES(t *testing.T) {
	plain, _ := pem.Decode([]byte(plainKey))
	want, err := parseKey(plain.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	encrypted, _ := pem.Decode([]byte(tripleDESKey))
	got, err := decryptPKCS8(encrypted.Bytes, "secret")
	if err != nil || !want.(*ecdsa.PrivateKey).Equal(got) {
		t.Errorf("got another key: %v", err)
	}
	for _, password := range []string{"", "Secret", "secret "} {
		if _, err := decryptPKCS8(encrypted.Bytes, password); err == nil {
			t.Errorf("password %q is accepted", password)
		}
	}
}
