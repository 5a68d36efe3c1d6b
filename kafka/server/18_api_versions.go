package server

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/wire"
)

// ApiVersions, v0-4: always answered by Baton itself.
//
//   - A higher version is answered in v0 with UNSUPPORTED_VERSION and Baton's version range, so the client can ask
//     again.
//   - v3 and later have the client's software name and version, which must match a pattern.
//   - No feature is offered, and ZkMigrationReady is never set, because brokers would take Baton for a KRaft
//     controller in a migration. As with brokers, the epoch is the version of /feature.

var software = regexp.MustCompile(`^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$`)

func apiVersions(_ context.Context, r *request, req *kmsg.ApiVersionsRequest) (kmsg.Response, error) {
	resp := respond[*kmsg.ApiVersionsResponse](req)
	if req.Version >= 3 && (!software.MatchString(req.ClientSoftwareName) || !software.MatchString(req.ClientSoftwareVersion)) {
		resp.ErrorCode = kerr.InvalidRequest.Code
		return resp, nil
	}
	if r.clientID == wire.StandbyClientID && r.cfg.LostZooKeeper != nil && r.cfg.LostZooKeeper() {
		resp.ErrorCode = kerr.NetworkException.Code
		return resp, nil
	}
	resp.FinalizedFeaturesEpoch = r.cfg.FeatureEpoch()
	for key, v := range r.offered() {
		resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MinVersion: v[0], MaxVersion: v[1]})
	}
	if strings.HasPrefix(r.protocol, saslOver) {
		// Without these keys, clients use SaslHandshake v0, and do not authenticate again when their session ends.
		resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: 17, MaxVersion: 1}, kmsg.ApiVersionsResponseApiKey{ApiKey: 36, MaxVersion: 2})
	}
	slices.SortFunc(resp.ApiKeys, func(a, b kmsg.ApiVersionsResponseApiKey) int { return cmp.Compare(a.ApiKey, b.ApiKey) })
	return resp, nil
}

func unsupportedAPIVersions(a *ownAPI) kmsg.Response {
	resp := kmsg.NewPtrApiVersionsResponse()
	resp.ErrorCode = kerr.UnsupportedVersion.Code
	resp.ApiKeys = []kmsg.ApiVersionsResponseApiKey{{ApiKey: kmsg.ApiVersions.Int16(), MinVersion: a.min, MaxVersion: a.max}}
	return resp
}
