package secure

import (
	"bytes"
	"crypto"
	"crypto/cipher"
	"crypto/des"
	"crypto/sha1"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"math/big"
	"unicode/utf16"

	"github.com/youmark/pkcs8"
)

// tripleDES is pbeWithSHAAnd3-KeyTripleDES-CBC of RFC 7292. Kafka's documentation recommends it for encrypted private keys in PEM, because Java reads
// no newer format from them. Package pkcs8 does not support it.
var tripleDES = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 12, 1, 3}

var errWrongPassword = errors.New("incorrect password")

// decryptPKCS8 reads an encrypted private key.
func decryptPKCS8(der []byte, password string) (crypto.PrivateKey, error) {
	var info struct {
		Algorithm pkix.AlgorithmIdentifier
		Encrypted []byte
	}
	if rest, err := asn1.Unmarshal(der, &info); err != nil || len(rest) > 0 || !info.Algorithm.Algorithm.Equal(tripleDES) {
		return pkcs8.ParsePKCS8PrivateKey(der, []byte(password))
	}
	var parameters struct {
		Salt       []byte
		Iterations int
	}
	if _, err := asn1.Unmarshal(info.Algorithm.Parameters.FullBytes, &parameters); err != nil {
		return nil, err
	}
	if len(info.Encrypted) == 0 || len(info.Encrypted)%des.BlockSize != 0 || parameters.Iterations < 1 || parameters.Iterations > 10_000_000 || len(parameters.Salt) == 0 {
		return nil, errors.New("the encrypted data is invalid")
	}
	key := deriveKey(1, 24, password, parameters.Salt, parameters.Iterations)
	iv := deriveKey(2, des.BlockSize, password, parameters.Salt, parameters.Iterations)
	block, err := des.NewTripleDESCipher(key)
	if err != nil {
		return nil, err
	}
	plain := make([]byte, len(info.Encrypted))
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(plain, info.Encrypted)
	padding := int(plain[len(plain)-1])
	if padding < 1 || padding > des.BlockSize {
		return nil, errWrongPassword
	}
	decrypted, err := parseKey(plain[:len(plain)-padding])
	if err != nil {
		return nil, errWrongPassword
	}
	return decrypted, nil
}

// deriveKey is the key derivation of RFC 7292, appendix B.2, with SHA-1. The purpose is 1 for a key and 2 for an initialization vector.
func deriveKey(purpose byte, size int, password string, salt []byte, iterations int) []byte {
	const block = 64 // of SHA-1
	var text []byte
	for _, u := range append(utf16.Encode([]rune(password)), 0) {
		text = append(text, byte(u>>8), byte(u))
	}
	input := append(repeated(salt, block), repeated(text, block)...)
	diversifier := repeated([]byte{purpose}, block)
	var out []byte
	for one := big.NewInt(1); len(out) < size; {
		sum := sha1.Sum(append(append([]byte(nil), diversifier...), input...))
		for range iterations - 1 {
			sum = sha1.Sum(sum[:])
		}
		out = append(out, sum[:]...)
		added := new(big.Int).SetBytes(repeated(sum[:], block)[:block])
		added.Add(added, one)
		for at := 0; at < len(input); at += block {
			n := new(big.Int).SetBytes(input[at : at+block])
			all := n.Add(n, added).FillBytes(make([]byte, block+1))
			copy(input[at:], all[1:])
		}
	}
	return out[:size]
}

// repeated repeats b until its length is a multiple of n.
func repeated(b []byte, n int) []byte {
	size := (len(b) + n - 1) / n * n
	return bytes.Repeat(b, size/len(b)+1)[:size]
}
