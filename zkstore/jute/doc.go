// Package jute encodes and decodes ZooKeeper's wire format.
//
// Every record of the embedded server (simzk) and of Baton's own connections is a plain struct with two methods:
// Append adds its encoding to a slice, Decode reads it from a Decoder. Both are written by hand, without reflection.
// A frame is four bytes of length and a payload: AppendFrame and ReadFrame. The first payload of a connection is a
// ConnectRequest or ConnectResponse. All others are a RequestHeader or ReplyHeader with the record of the opcode.
//
// Decoding is bounded: each length is compared with the remaining bytes before memory is allocated, so a hostile
// payload costs no more memory than its own size times a small constant. A Decoder keeps its first error and returns
// zeroes afterwards, so callers check the error once for each record.
//
// ZooKeeper distinguishes null from empty values. A null buffer or vector is a nil slice here. A null string is an
// error, because a server also rejects it where a path belongs, except where the record's field is a pointer.
package jute
