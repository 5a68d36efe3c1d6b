package wire

import "github.com/twmb/franz-go/pkg/kmsg"

// partlyServed has the APIs that clients send to any or to all nodes, and of which Baton answers only the requests
// about itself or those that it rejects. max is the highest version of Kafka 3.9. layouts has one entry per version, and the last one applies
// to all later versions.
var partlyServed = map[int16]struct {
	max     int16
	layouts []string
}{
	16: {5, nil},                                                      // ListGroups: no field is used
	29: {3, []string{"1sss11", "1s1ss11"}},                            // DescribeAcls
	30: {3, []string{"(1sss11)", "(1s1ss11)"}},                        // CreateAcls
	31: {3, []string{"(1sss11)", "(1s1ss11)"}},                        // DeleteAcls
	32: {4, []string{"(1s{s})", "(1s{s})1", "(1s{s})1", "(1s{s})11"}}, // DescribeConfigs
	33: {2, []string{"(1s(ss))1"}},                                    // AlterConfigs
	34: {2, []string{"(s(s{4}))"}},                                    // AlterReplicaLogDirs
	35: {4, nil},                                                      // DescribeLogDirs: no field is used
	44: {1, []string{"(1s(s1s))1"}},                                   // IncrementalAlterConfigs
	48: {1, []string{"(s1s)1"}},                                       // DescribeClientQuotas
	49: {1, []string{"((ss)(s81))1"}},                                 // AlterClientQuotas
	50: {0, []string{"(s)"}},                                          // DescribeUserScramCredentials
	61: {0, []string{"(s{4})"}},                                       // DescribeProducers
	66: {1, nil},                                                      // ListTransactions: no field is used
}

// InspectRequest decodes a request of an API that Baton answers only in part. If no field of the API is used, the
// body is not decoded.
func InspectRequest(key, version int16, body []byte) (kmsg.Request, error) {
	in, ok := partlyServed[key]
	if !ok || version < 0 || version > in.max {
		return nil, &UnsupportedError{Key: key, Version: version}
	}
	r := kmsg.RequestForKey(key)
	r.SetVersion(version)
	if in.layouts == nil {
		return r, nil
	}
	if err := checkLayout(layoutOf(version, in.layouts...), key, version, body); err != nil {
		return nil, &MalformedError{Key: key, Version: version, Cause: err}
	}
	if err := recoverPanic(r.ReadFrom, body); err != nil {
		return nil, &MalformedError{Key: key, Version: version, Cause: err}
	}
	return r, nil
}
