package bundle

import (
	"cmp"
	"time"
)

// The default and the limit of shutdown-timeout.
const (
	DefaultShutdownTimeout = time.Minute
	MaxShutdownTimeout     = 2 * time.Hour
)

// TimeToShutDown is ShutdownTimeout, or its default.
func (v *VM) TimeToShutDown() time.Duration { return cmp.Or(v.ShutdownTimeout, DefaultShutdownTimeout) }
