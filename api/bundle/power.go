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

// TimeToShutDown returns ShutdownTimeout, or DefaultShutdownTimeout if it is
// not set.
func (v *VM) TimeToShutDown() time.Duration { return cmp.Or(v.ShutdownTimeout, DefaultShutdownTimeout) }

// WatchdogAction is what happens when a guest does not reset its watchdog in time.
type WatchdogAction string

// Actions of a watchdog.
const (
	WatchdogReset    WatchdogAction = "reset"
	WatchdogPoweroff WatchdogAction = "poweroff"
	WatchdogNMI      WatchdogAction = "nmi"
	WatchdogLog      WatchdogAction = "log"
)
