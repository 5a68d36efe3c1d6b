package channel

import "baton/controller/api"

// Encode returns the complete frame of a request as a session writes it. It is for tests that verify the bytes; sessions reuse their buffers.
func Encode(r *api.Request, version int16, listener, clientID string, correlation int32) ([]byte, error) {
	var e encoder
	return e.encode(r, version, listener, &clientID, correlation)
}
