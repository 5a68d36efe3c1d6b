package server

import (
	"context"
	"slices"

	"baton/controller/api"
	"baton/internal/auth/acl"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AlterUserScramCredentials, v0: the response has one result for each user. Any broker can answer
// DescribeUserScramCredentials.

func scramCall(req *kmsg.AlterUserSCRAMCredentialsRequest) (call api.AlterScram) {
	for _, d := range req.Deletions {
		call.Deletions = append(call.Deletions, api.ScramDeletion{User: d.Name, Mechanism: api.ScramMechanism(d.Mechanism)})
	}
	for _, u := range req.Upsertions {
		call.Upsertions = append(call.Upsertions, api.ScramUpsertion{
			User: u.Name, Mechanism: api.ScramMechanism(u.Mechanism), Iterations: u.Iterations, Salt: u.Salt, Salted: u.SaltedPassword})
	}
	return call
}

func alterUserSCRAM(ctx context.Context, r *request, req *kmsg.AlterUserSCRAMCredentialsRequest) (kmsg.Response, error) {
	call := scramCall(req)
	if !r.permitsCluster(acl.Alter) {
		return alterUserSCRAMDenied(req, call), nil
	}
	reply, failed, err := callTimed[api.AlterScramReply](ctx, r, call, 0)
	switch {
	case err != nil:
		return nil, err
	case failed != nil:
		return alterUserSCRAMError(r, req, failed), nil
	}
	resp := respond[*kmsg.AlterUserSCRAMCredentialsResponse](req)
	for _, u := range reply.Users {
		resp.Results = append(resp.Results, scramResult(u.User, u.Err, u.Message))
	}
	return resp, nil
}

func scramResult(user string, e *kerr.Error, message string) kmsg.AlterUserSCRAMCredentialsResponseResult {
	return kmsg.AlterUserSCRAMCredentialsResponseResult{User: user, ErrorCode: codeOf(e), ErrorMessage: messageOf(e, message)}
}

// alterUserSCRAMDenied returns the response of brokers, which has sorted users and no messages.
func alterUserSCRAMDenied(req *kmsg.AlterUserSCRAMCredentialsRequest, call api.AlterScram) kmsg.Response {
	resp := respond[*kmsg.AlterUserSCRAMCredentialsResponse](req)
	for _, user := range slices.Sorted(slices.Values(call.Users())) {
		resp.Results = append(resp.Results, kmsg.AlterUserSCRAMCredentialsResponseResult{User: user, ErrorCode: kerr.ClusterAuthorizationFailed.Code})
	}
	return resp
}

func alterUserSCRAMError(_ *request, req *kmsg.AlterUserSCRAMCredentialsRequest, e *kerr.Error) kmsg.Response {
	resp := respond[*kmsg.AlterUserSCRAMCredentialsResponse](req)
	for _, user := range scramCall(req).Users() {
		resp.Results = append(resp.Results, scramResult(user, e, ""))
	}
	return resp
}
