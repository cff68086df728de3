package controller

import (
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
)

// Inspector is in package cluster.
type Inspector = cluster.Inspector

// ErrNotFound is in package cluster.
var ErrNotFound = cluster.ErrNotFound
