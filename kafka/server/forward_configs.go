package server

import (
	"context"
	"fmt"
	"slices"

	"baton/internal/auth/acl"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeConfigs, AlterConfigs and IncrementalAlterConfigs need a permission for each resource: on the topic, or on the
// cluster for brokers, their loggers and client metrics. Requests about Baton itself are answered before.

// configTypes are the types of config resources that brokers know.
var configTypes = []kmsg.ConfigResourceType{
	kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeBrokerLogger, kmsg.ConfigResourceTypeClientMetrics,
}

// forwardDescribeConfigs returns the denied resources after the described ones, like a broker.
func forwardDescribeConfigs(ctx context.Context, f *forwarding, req *kmsg.DescribeConfigsRequest) (kmsg.Response, error) {
	var allowed []kmsg.DescribeConfigsRequestResource
	var denied []kmsg.DescribeConfigsResponseResource
	if slices.ContainsFunc(req.Resources, func(q kmsg.DescribeConfigsRequestResource) bool { return !slices.Contains(configTypes, q.ResourceType) }) {
		resp := respond[*kmsg.DescribeConfigsResponse](req) // a broker rejects the whole request
		for _, q := range req.Resources {
			resp.Resources = append(resp.Resources, undescribed(q, kerr.InvalidRequest, kerr.InvalidRequest.Description))
		}
		return resp, nil
	}
	for _, q := range req.Resources {
		if e, message := f.configsDenied(acl.DescribeConfigs, q.ResourceType, q.ResourceName); e != nil {
			denied = append(denied, undescribed(q, e, message))
		} else {
			allowed = append(allowed, q)
		}
	}
	if len(denied) == 0 {
		return nil, errForward
	}
	req.Resources = allowed
	resp, err := askAboutResources[*kmsg.DescribeConfigsResponse](ctx, f, req, len(allowed))
	if err != nil {
		return nil, err
	}
	resp.Resources = append(resp.Resources, denied...)
	return resp, nil
}

func undescribed(q kmsg.DescribeConfigsRequestResource, e *kerr.Error, message string) kmsg.DescribeConfigsResponseResource {
	return kmsg.DescribeConfigsResponseResource{ResourceType: q.ResourceType, ResourceName: q.ResourceName, ErrorCode: e.Code, ErrorMessage: &message}
}

func forwardAlterConfigs(ctx context.Context, f *forwarding, req *kmsg.AlterConfigsRequest) (kmsg.Response, error) {
	results := make([]configResult, len(req.Resources))
	for i, q := range req.Resources {
		results[i] = configResult{ResourceType: q.ResourceType, ResourceName: q.ResourceName}
	}
	allowed := f.authorizeChanges(results, false)
	if len(allowed) == len(results) {
		return nil, errForward
	}
	req.Resources = selected(req.Resources, allowed)
	resp, err := askAboutResources[*kmsg.AlterConfigsResponse](ctx, f, req, len(allowed))
	if err != nil {
		return nil, err
	}
	resp.Resources = withAnswers(results, allowed, resp.Resources)
	return resp, nil
}

func forwardIncrementalAlterConfigs(ctx context.Context, f *forwarding, req *kmsg.IncrementalAlterConfigsRequest) (kmsg.Response, error) {
	results := make([]configResult, len(req.Resources))
	for i, q := range req.Resources {
		results[i] = configResult{ResourceType: q.ResourceType, ResourceName: q.ResourceName}
	}
	allowed := f.authorizeChanges(results, true)
	if len(allowed) == len(results) {
		return nil, errForward
	}
	req.Resources = selected(req.Resources, allowed)
	resp, err := askAboutResources[*kmsg.IncrementalAlterConfigsResponse](ctx, f, req, len(allowed))
	if err != nil {
		return nil, err
	}
	resp.Resources = withAnswers(results, allowed, resp.Resources)
	return resp, nil
}

// askAboutResources is askAs for a request with some allowed resources. If none is left, it returns an empty response without asking a broker.
func askAboutResources[T kmsg.Response](ctx context.Context, f *forwarding, req kmsg.Request, allowed int) (T, error) {
	if allowed == 0 {
		return respond[T](req), nil
	}
	return askAs[T](ctx, f, req)
}

// configResult is the result for one resource. The type for AlterConfigs has the same fields.
type configResult = kmsg.IncrementalAlterConfigsResponseResource

// authorizeChanges sets the errors of the denied resources and returns the indexes of the others, which are set to the
// error for a resource that is missing in the broker's response. Brokers answer in the order of the request.
func (f *forwarding) authorizeChanges(results []configResult, loggers bool) (allowed []int) {
	for i := range results {
		r := &results[i]
		e, _ := f.configsDenied(acl.AlterConfigs, r.ResourceType, r.ResourceName)
		switch {
		case !slices.Contains(configTypes, r.ResourceType), r.ResourceType == kmsg.ConfigResourceTypeBrokerLogger && !loggers:
			r.ErrorCode, r.ErrorMessage = kerr.InvalidRequest.Code, kmsg.StringPtr(fmt.Sprintf("Unknown resource type %d", r.ResourceType))
		case e != nil && r.ResourceType == kmsg.ConfigResourceTypeClientMetrics:
			// Brokers return this error for the whole request.
			message := "Unexpected resource type CLIENT_METRICS for resource " + r.ResourceName
			for i := range results {
				results[i].ErrorCode, results[i].ErrorMessage = kerr.InvalidRequest.Code, &message
			}
			return nil
		case e != nil:
			r.ErrorCode = e.Code
		default:
			r.ErrorCode, r.ErrorMessage = kerr.UnknownServerError.Code, &kerr.UnknownServerError.Description
			allowed = append(allowed, i)
		}
	}
	return allowed
}

func selected[T any](all []T, indexes []int) []T {
	out := make([]T, len(indexes))
	for n, i := range indexes {
		out[n] = all[i]
	}
	return out
}

type configResource struct {
	kind kmsg.ConfigResourceType
	name string
}

// withAnswers returns the results, with those of a broker for the allowed resources.
func withAnswers[T configResult | kmsg.AlterConfigsResponseResource](results []configResult, allowed []int, answers []T) (out []T) {
	answered := make(map[configResource]T, len(answers))
	for _, a := range answers {
		answered[configResource{configResult(a).ResourceType, configResult(a).ResourceName}] = a
	}
	for _, r := range results {
		out = append(out, T(r))
	}
	for _, i := range allowed {
		if a, ok := answered[configResource{results[i].ResourceType, results[i].ResourceName}]; ok {
			out[i] = a
		}
	}
	return out
}
