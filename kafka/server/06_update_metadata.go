package server

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// UpdateMetadata, v0-8: like LeaderAndIsr. Baton reads the cluster's state only from ZooKeeper.

func updateMetadata(_ *request, req *kmsg.UpdateMetadataRequest, e *kerr.Error) kmsg.Response {
	return &kmsg.UpdateMetadataResponse{Version: req.Version, ErrorCode: codeOf(e)}
}
