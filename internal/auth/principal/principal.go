// Package principal names clients as Kafka does: it writes the subject of a certificate in Java's format, and applies
// ssl.principal.mapping.rules.
package principal

import (
	"crypto/x509"
	"encoding/asn1"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// keywords are the attribute types that X500Principal.getName() writes by name. All others are written as object identifiers.
var keywords = map[string]string{
	"2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET", "2.5.4.10": "O", "2.5.4.11": "OU",
	"0.9.2342.19200300.100.1.1": "UID", "0.9.2342.19200300.100.1.25": "DC",
}

// textTags are the string types whose bytes Java reads as UTF-8, whatever their encoding is. Other types are written as DER. Java 25
// decodes them by their type, but Kafka 3.9 does not support it.
var textTags = []int{asn1.TagUTF8String, asn1.TagPrintableString, asn1.TagT61String, asn1.TagIA5String, asn1.TagGeneralString, asn1.TagBMPString}

// DistinguishedName writes the subject of a certificate (x509.Certificate.RawSubject) as Java's X500Principal.getName() does.
// Go's pkix.Name.String() orders and escapes attributes differently, so that ACLs would not match.
func DistinguishedName(rawSubject []byte) (string, error) {
	rdns, err := elements(rawSubject, asn1.TagSequence)
	if err != nil {
		return "", fmt.Errorf("read the subject of a certificate: %w", err)
	}
	texts := make([]string, len(rdns))
	for i, rdn := range rdns {
		if texts[i], err = relativeName(rdn.FullBytes); err != nil {
			return "", fmt.Errorf("read the subject of a certificate: %w", err)
		}
	}
	slices.Reverse(texts)
	return strings.Join(texts, ","), nil
}

func relativeName(der []byte) (string, error) {
	attributes, err := elements(der, asn1.TagSet)
	if err != nil {
		return "", err
	}
	texts := make([]string, len(attributes))
	for i, a := range attributes {
		parts, err := elements(a.FullBytes, asn1.TagSequence)
		if err != nil {
			return "", err
		}
		if len(parts) != 2 || parts[0].Class != asn1.ClassUniversal || parts[0].Tag != asn1.TagOID {
			return "", errors.New("an attribute is not a type and a value")
		}
		var oid x509.OID
		if err := oid.UnmarshalBinary(parts[0].Bytes); err != nil {
			return "", fmt.Errorf("an attribute has an invalid type: %w", err)
		}
		value := parts[1]
		name, ok := keywords[oid.String()]
		switch {
		case !ok:
			texts[i] = oid.String() + "=#" + hex.EncodeToString(value.FullBytes)
		case value.Class != asn1.ClassUniversal || value.IsCompound || !slices.Contains(textTags, value.Tag):
			texts[i] = name + "=#" + hex.EncodeToString(value.FullBytes)
		default:
			texts[i] = name + "=" + escape(decodeUTF8(value.Bytes))
		}
	}
	return strings.Join(texts, "+"), nil
}

// elements returns the parts of a sequence or a set.
func elements(der []byte, tag int) ([]asn1.RawValue, error) {
	var all asn1.RawValue
	rest, err := asn1.Unmarshal(der, &all)
	switch {
	case err != nil:
		return nil, err
	case len(rest) > 0:
		return nil, errors.New("data after the end")
	case all.Class != asn1.ClassUniversal || all.Tag != tag || !all.IsCompound:
		return nil, fmt.Errorf("expected the tag %d, found %d", tag, all.Tag)
	}
	var out []asn1.RawValue
	for rest = all.Bytes; len(rest) > 0; {
		var v asn1.RawValue
		if rest, err = asn1.Unmarshal(rest, &v); err != nil {
			return nil, err
		}
		out = append(out, v)
	}
	return out, nil
}

func escape(value string) string {
	var b strings.Builder
	start := len(value) - len(strings.TrimLeft(value, " \r"))
	end := len(strings.TrimRight(value, " \r"))
	for i := range len(value) {
		switch c := value[i]; {
		case c == 0:
			b.WriteString(`\00`)
			continue
		case i < start || i >= end || strings.IndexByte(",=+<>#;\"\\", c) >= 0:
			b.WriteByte('\\')
		}
		b.WriteByte(value[i])
	}
	return b.String()
}

// decodeUTF8 replaces invalid sequences as Java does: one replacement character for the valid start of a character, where Go has one
// for each byte, and one for a surrogate.
func decodeUTF8(b []byte) string {
	if utf8.Valid(b) {
		return string(b)
	}
	var out strings.Builder
	for len(b) > 0 {
		r, n := utf8.DecodeRune(b)
		if r == utf8.RuneError && n == 1 {
			n = invalidLength(b)
		}
		out.WriteRune(r)
		b = b[n:]
	}
	return out.String()
}

func invalidLength(b []byte) int {
	follows := func(i int) bool { return i < len(b) && b[i]&0xc0 == 0x80 }
	switch c := b[0]; {
	case !follows(1):
	case c == 0xed && b[1] >= 0xa0 && follows(2):
		return 3
	case c == 0xed && b[1] >= 0xa0:
		return 2
	case c == 0xe0 && b[1] < 0xa0, c == 0xf0 && b[1] < 0x90, c == 0xf4 && b[1] >= 0x90:
	case c >= 0xe0 && c < 0xf0:
		return 2
	case c >= 0xf0 && c <= 0xf4 && follows(2):
		return 3
	case c >= 0xf0 && c <= 0xf4:
		return 2
	}
	return 1
}
