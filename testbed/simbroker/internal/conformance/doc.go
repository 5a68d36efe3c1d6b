// Package conformance tests that simbroker answers like real brokers. It has only tests.
//
// A script sends requests to one broker, in the role of its controller, and notes each answer as a line of text. testdata has the lines
// that real brokers of four releases gave, and `make record-brokers` records them again. TestSimbroker runs the same scripts on a simulated
// broker of each release, without Java and in fake time. Each line must be equal, or be listed in differences_test.go with its reason.
//
// The scripts cover the requests that Baton creates itself. They run in a fixed order on one broker, because a real one starts slowly.
package conformance
