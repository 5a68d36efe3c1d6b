// Package javaclient drives Kafka's own Java clients. One JVM serves a whole test.
package javaclient

import (
	"cmp"
	_ "embed"
	"os"
	"strings"
	"testing"

	"baton/testbed/e2e/javaprog"
	"baton/testbed/e2e/kafka"
)

//go:embed Client.java
var clientSource []byte

//go:embed Transactions.java
var transactionsSource []byte

//go:embed Churn.java
var churnSource []byte

//go:embed Application.java
var applicationSource []byte

// Client is a running JVM; every question makes a Java client of its own.
type Client struct{ *javaprog.Program }

// New starts the JVM with the clients of the release in BATON_JAVA_CLIENT, or of kafka.DefaultVersion.
func New(t testing.TB) *Client {
	t.Helper()
	return &Client{javaprog.Start(t, cmp.Or(os.Getenv("BATON_JAVA_CLIENT"), kafka.DefaultVersion), "Client", map[string][]byte{
		"Client.java": clientSource, "Transactions.java": transactionsSource, "Churn.java": churnSource, "Application.java": applicationSource,
	})}
}

// Do asks a verb of Client.java with one bootstrap address or several joined by commas. An error has the exception's
// class and message. It connects as kafka.ClientFile says.
func (c *Client) Do(verb, bootstrap string, args ...string) (string, error) {
	if file := kafka.ClientFile(bootstrap); file != "" {
		bootstrap += "@" + file
	}
	return c.Ask("%s", strings.Join(append([]string{verb, bootstrap}, args...), " "))
}
