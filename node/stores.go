package node

import (
	"baton/config"
	"baton/kafka/secure"
	"baton/node/internal/security"
)

// CheckStores returns the error with which a Node would refuse to start because of a key store or a trust store. It starts nothing.
func CheckStores(c *config.Config) error {
	_, err := secure.Start(security.Settings(c), nil)
	return err
}
