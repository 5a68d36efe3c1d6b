package kerberos

import (
	"bytes"
	"crypto/hmac"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/types"
)

// The tokens of GSSAPI for Kerberos, RFC 4121.

// mechanism is the object identifier 1.2.840.113554.1.2.2.
const mechanism = "\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02"

// The kinds of tokens that establish a context.
const (
	requestToken = "\x01\x00"
	replyToken   = "\x02\x00"
)

const (
	// An authenticator's checksum has the size of the channel bindings, these 16 bytes, and flags.
	bindingsSize, flagsAt, checksumSize = 16, 20, 24
	mutualFlag                          = 2

	wrapHeader                   = 16
	fromAcceptorFlag, sealedFlag = 1, 2

	// noLayer is the security layer of SASL that only authenticates. Kafka and ZooKeeper use no other.
	noLayer = 1
)

var errWrongKey = errors.New("it is damaged, or encrypted with another key")

func frame(kind string, message []byte) []byte {
	body := slices.Concat([]byte(mechanism+kind), message)
	return slices.Concat([]byte{0x60}, asn1tools.MarshalLengthBytes(len(body)), body)
}

func unframe(kind string, token []byte) ([]byte, error) {
	var all asn1.RawValue
	if _, err := asn1.Unmarshal(token, &all); err != nil || token[0] != 0x60 {
		return nil, errors.New("the message is not a token of GSSAPI")
	}
	message, ok := bytes.CutPrefix(all.Bytes, []byte(mechanism+kind))
	if !ok {
		return nil, errors.New("the token is not the expected one of Kerberos 5; SPNEGO is not supported")
	}
	return message, nil
}

// decrypt returns errWrongKey for any failure.
func decrypt(key types.EncryptionKey, usage uint32, cipher []byte) ([]byte, error) {
	kind, err := crypto.GetEtype(key.KeyType)
	if err != nil || len(cipher) < kind.GetConfounderByteSize()+kind.GetHMACBitLength()/8 || len(cipher) < 32 { // gokrb5 panics on short ones
		return nil, errWrongKey
	}
	plain, err := kind.DecryptMessage(key.KeyValue, cipher, usage)
	if err != nil {
		return nil, errWrongKey
	}
	return plain, nil
}

func checksum(key types.EncryptionKey, usage uint32, data []byte) (types.Checksum, error) {
	kind, err := crypto.GetEtype(key.KeyType)
	if err != nil {
		return types.Checksum{}, err
	}
	sum, err := kind.GetChecksumHash(key.KeyValue, data, usage)
	return types.Checksum{CksumType: kind.GetHashID(), Checksum: sum}, err
}

// sender is the side of a context that writes a wrap token.
type sender struct {
	flags byte
	usage uint32
}

var (
	byClient = sender{0, keyusage.GSSAPI_INITIATOR_SEAL}
	byServer = sender{fromAcceptorFlag, keyusage.GSSAPI_ACCEPTOR_SEAL}
)

// wrap signs a payload (section 4.2.6.2).
func (s sender) wrap(key types.EncryptionKey, sequence int64, payload []byte) ([]byte, error) {
	header := binary.BigEndian.AppendUint64([]byte{5, 4, s.flags, 0xff, 0, 0, 0, 0}, uint64(uint32(sequence)))
	sum, err := checksum(key, s.usage, slices.Concat(payload, header))
	header[5] = byte(len(sum.Checksum))
	return slices.Concat(header, payload, sum.Checksum), err
}

// unwrap returns the payload of a signed or encrypted token. Like brokers, it ignores the sequence number: each side sends only one token.
func (s sender) unwrap(key types.EncryptionKey, token []byte) ([]byte, error) {
	if len(token) <= wrapHeader || len(token) > maxMessage || token[0] != 5 || token[1] != 4 || token[3] != 0xff {
		return nil, errors.New("the message is not a wrap token of GSSAPI")
	}
	header, body := slices.Clone(token[:wrapHeader]), token[wrapHeader:]
	if header[2]&fromAcceptorFlag != s.flags {
		return nil, errors.New("the wrap token is from the wrong side")
	}
	extra, rotated := int(binary.BigEndian.Uint16(header[4:])), int(binary.BigEndian.Uint16(header[6:]))%len(body)
	body = slices.Concat(body[rotated:], body[:rotated])
	if header[2]&sealedFlag != 0 {
		clear(header[6:8])
		plain, err := decrypt(key, s.usage, body)
		if err != nil || len(plain) < extra+wrapHeader || !bytes.HasSuffix(plain, header) {
			return nil, fmt.Errorf("wrap token: %w", errWrongKey)
		}
		return plain[:len(plain)-extra-wrapHeader], nil
	}
	clear(header[4:8])
	payload := body[:max(len(body)-extra, 0)]
	sum, err := checksum(key, s.usage, slices.Concat(payload, header))
	if err != nil || extra != len(sum.Checksum) || !hmac.Equal(sum.Checksum, body[len(payload):]) {
		return nil, errors.New("the wrap token has a wrong checksum")
	}
	return payload, nil
}
