package simbroker

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ApiVersions, v0-4. A request with a higher version gets a v0 response with UNSUPPORTED_VERSION, and the client tries a lower version.
func apiVersions(p *process, _ *request, req *kmsg.ApiVersionsRequest) kmsg.Response {
	resp := respond[*kmsg.ApiVersionsResponse](req)
	for _, a := range apis() {
		if k := p.versionsOf(a); k.MaxVersion >= 0 {
			resp.ApiKeys = append(resp.ApiKeys, k)
		}
	}
	return resp
}

func (p *process) versionsOf(a api) kmsg.ApiVersionsResponseApiKey {
	return kmsg.ApiVersionsResponseApiKey{ApiKey: a.key, MinVersion: a.min, MaxVersion: a.max.in(p.kafka)}
}

func (p *process) unsupportedApiVersions() kmsg.Response {
	resp := kmsg.NewPtrApiVersionsResponse()
	resp.ErrorCode, resp.ApiKeys = kerr.UnsupportedVersion.Code, []kmsg.ApiVersionsResponseApiKey{p.versionsOf(served[resp.Key()])}
	return resp
}
