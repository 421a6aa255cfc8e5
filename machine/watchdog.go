package machine

import (
	"ringo/boot/acpi"
	"ringo/boot/layout"
	"ringo/devices/watchdog"
)

// WatchdogAction is what the VM does when its watchdog expires.
type WatchdogAction string

// The actions. Any other only logs the expiry.
const (
	NoWatchdog       WatchdogAction = ""
	WatchdogReset    WatchdogAction = "reset"
	WatchdogPowerOff WatchdogAction = "poweroff"
	WatchdogNMI      WatchdogAction = "nmi"
)

func (m *Machine) addWatchdog() error {
	w := watchdog.New(m.cfg.Clock, m.cfg.WatchdogExpired)
	if stall := m.cfg.DiskStall; stall != nil {
		w.IsGuestStalled = stall.IsActive
	}
	m.all = append(m.all, w)
	return m.cfg.PIO.Add("watchdog", layout.WatchdogPort, watchdog.Size, w)
}

// describeWatchdog returns the watchdog for the ACPI tables; nil without one. The DSDT must not
// claim its ports, since Linux does that for the WDAT.
func (m *Machine) describeWatchdog() *acpi.Watchdog {
	const port = layout.WatchdogPort
	if m.cfg.Watchdog == NoWatchdog {
		return nil
	}
	return &acpi.Watchdog{
		Control: port + watchdog.RegControl, Timeout: port + watchdog.RegTimeout, Countdown: port + watchdog.RegCountdown, Status: port + watchdog.RegStatus,
		Tick: watchdog.Tick, MinTimeout: watchdog.MinTimeout, MaxTimeout: watchdog.MaxTimeout,
	}
}
