package selftest

import (
	"context"
	"time"

	"ringo/internal/wait"
	"ringo/node/health"
)

func (m *Machine) checkDriverVMs(ctx context.Context, f *Findings) {
	m.Node.StartDriverVMs(nil)
	for len(m.Node.DriverVMs.Starting()) > 0 && wait.Sleep(ctx, time.Second) { // slow firmware is no failure
	}
	if ctx.Err() == nil {
		m.Node.StartDriverVMs(nil) // adds the ports that came late
	}
	for _, p := range m.Node.DriverVMs.Problems() {
		if p.Severity != health.Critical { // failed VMs follow
			f.Addf(Warning, "%s", p.Text)
		}
	}
	for _, v := range m.Node.DriverVMs.VMs() {
		driver := v.Pack.Driver(v.Devices[0].Vendor, v.Devices[0].Product)
		switch s := v.Status(); {
		case s.Ready:
			f.Addf(Passed, "%s is ready, with %s", v.Name, driver)
		case s.Failure != nil:
			f.Addf(Failed, "%s, with %s: %v", v.Name, driver, s.Failure)
		default:
			f.Addf(Failed, "%s, with %s, is not ready in time", v.Name, driver)
		}
	}
	f.OtherwisePassf("no device needs one")
}

// checkErrors reports what has gone wrong in the background. A driver VM's restart hides its failure from
// the other checks.
func (m *Machine) checkErrors(f *Findings) {
	for _, v := range m.Node.DriverVMs.VMs() {
		if s := v.Status(); s.Failures > 0 {
			f.Addf(Failed, "%s has failed, %d in all; the last time: %v", v.Name, s.Failures, s.Failure)
		}
	}
	for _, p := range m.Node.HardwareErrors.Problems() {
		status := Warning
		if p.Severity == health.Critical {
			status = Failed
		}
		f.Addf(status, "%s", p.Text)
	}
	f.OtherwisePassf("no machine check, and no error from the firmware")
}
