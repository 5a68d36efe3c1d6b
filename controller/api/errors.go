package api

import "errors"

// ErrNotActive answers calls to a process that is not the active controller.
var ErrNotActive = errors.New("this process is not the active controller")

// ErrUnanswered is part of the error of a commit if ZooKeeper may have applied writes that have no result.
var ErrUnanswered = errors.New("a transaction has got no response")
