package server

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// UpdateFeatures, v0-1: brokers in ZooKeeper mode support no features, so every update is rejected. The order of the
// checks and the messages must equal Kafka's. A standby sets NOT_CONTROLLER for the whole response, where clients
// expect it.

// The upgrade types of v1. v0 has the flag AllowDowngrade instead.
const (
	upgradeFeature         int8 = 1
	downgradeFeature       int8 = 2
	downgradeFeatureUnsafe int8 = 3
)

func updateFeatures(_ context.Context, r *request, req *kmsg.UpdateFeaturesRequest) (kmsg.Response, error) {
	resp := respond[*kmsg.UpdateFeaturesResponse](req)
	if !r.cfg.Features() {
		resp.ErrorCode, resp.ErrorMessage = kerr.InvalidRequest.Code, kmsg.StringPtr("Feature versioning system is disabled.")
		return resp, nil
	}
	for _, f := range req.FeatureUpdates {
		kind := f.UpgradeType
		switch {
		case req.Version == 0 && f.AllowDowngrade:
			kind = downgradeFeature
		case req.Version == 0:
			kind = upgradeFeature
		}
		message := featureError(f.Feature, f.MaxVersionLevel, kind)
		resp.Results = append(resp.Results, kmsg.UpdateFeaturesResponseResult{Feature: f.Feature, ErrorCode: kerr.InvalidRequest.Code, ErrorMessage: &message})
	}
	return resp, nil
}

func featureError(name string, level int16, kind int8) string {
	switch {
	case name == "":
		return "Feature name can not be empty."
	case kind < upgradeFeature || kind > downgradeFeatureUnsafe:
		return "Received unknown upgrade type."
	case level < 1 && kind != upgradeFeature:
		return "Can not delete non-existing finalized feature."
	case level < 1:
		return fmt.Sprintf("Can not provide versionLevel: %d less than 1 without setting the SAFE downgradeType in the request.", level)
	}
	return "Could not apply finalized feature update because the provided feature is not supported."
}

func updateFeaturesError(_ *request, req *kmsg.UpdateFeaturesRequest, e *kerr.Error) kmsg.Response {
	message := clusterDeniedMessage
	if e == kerr.NotController {
		message = standbyMessage
	}
	return &kmsg.UpdateFeaturesResponse{Version: req.Version, ErrorCode: e.Code, ErrorMessage: &message}
}
