package client

import "github.com/fastqueue/fastqueue/internal/version"

// Version is the release of FastQueue that this package belongs to, without a leading "v". Nodes can run another one.
const Version = version.Number
