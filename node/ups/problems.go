package ups

import (
	"fmt"
	"slices"
	"strings"

	"ringo/internal/limits"
	"ringo/node/health"
)

// ordinaryFlags are the flags in ups.status that are no fault, or that have a problem of their own. Any other flag is
// reported.
var ordinaryFlags = []string{"OL", "OB", "LB", "HB", "RB", "FSD", "CHRG", "DISCHRG", "CAL", "TEST", "TRIM", "BOOST", "ECO", "HE"}

var flagFaults = map[string]string{
	"BYPASS": "is on bypass, so its battery protects nothing",
	"OFF":    "has its output off",
	"OVER":   "is overloaded",
	"ALARM":  "reports an alarm",
}

// faults says why the UPS may not carry the node through a power cut.
func (r Reading) faults() (all []string) {
	var unknown []string
	for _, flag := range slices.Compact(slices.Sorted(slices.Values(r.Flags))) {
		if text := flagFaults[flag]; text != "" {
			all = append(all, text)
		} else if !slices.Contains(ordinaryFlags, flag) {
			unknown = append(unknown, flag)
		}
	}
	switch {
	case len(unknown) > 0:
		all = append(all, "reports the unknown status "+limits.Quote(strings.Join(unknown, " ")))
	case len(all) == 0 && !r.namesPowerSource():
		all = append(all, "reports neither mains nor battery")
	}
	if r.has("DISCHRG") && !r.hasAny("OB", "CAL", "TEST") {
		all = append(all, "discharges its battery, and does not report a power cut")
	}
	return all
}

// warning is a problem other than a power cut. Each topic has its own alert, so that none hides the next power cut.
type warning struct{ topic, text string }

// warnings is called with mu, after a reading has succeeded.
func (m *Monitor) warnings() (all []warning) {
	r, u := m.last, m.ups
	for _, text := range r.faults() {
		all = append(all, warning{"status", text})
	}
	if r.has("RB") {
		all = append(all, warning{"battery", "needs a new battery"})
	}
	switch {
	case u.BelowCharge > 0 && r.Charge < 0:
		all = append(all, warning{"settings", "reports no charge, so node.ups.below-charge has no effect"})
	case r.Runtime < 0 && u.Below > 0 && u.BelowCharge == 0 && u.After == 0:
		all = append(all, warning{"settings", "reports no runtime, so node.ups.below has no effect; set below-charge or after"})
	}
	return all
}

// Status describes the UPS in a line; empty if the node has none.
func (m *Monitor) Status() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ups.Name == "" {
		return ""
	}
	text := m.describe()
	if m.err == nil {
		for _, w := range m.warnings() {
			text += ", and " + w.text
		}
	}
	return text
}

func (m *Monitor) name() string { return m.ups.Name + "@" + m.ups.Server }

// describe is called with mu.
func (m *Monitor) describe() string {
	switch {
	case m.err != nil && m.last.OnBattery():
		return fmt.Sprintf("%s was on battery and cannot be read, so the node shuts down before the battery may be empty: %v", m.name(), m.err)
	case m.err != nil:
		return fmt.Sprintf("%s cannot be read, so a power cut would cause no shutdown: %v", m.name(), m.err)
	}
	return fmt.Sprintf("%s is %v", m.name(), m.last)
}

// Problems is empty if all is well. The most urgent one is the first.
func (m *Monitor) Problems() (all []health.Problem) {
	m.mu.Lock()
	defer m.mu.Unlock()
	object := "ups " + m.name()
	switch {
	case m.last.OnBattery() || m.last.has("FSD"):
		all = append(all, health.Criticalf(health.UPS, object, "the UPS %s", m.describe()).OfCluster())
	case m.failures >= confirmations: // each node has its own path to the server
		all = append(all, health.Warningf(health.UPS, object, "the UPS %s", m.describe()))
	}
	if m.lastRead.IsZero() || m.failures >= confirmations {
		return all
	}
	for _, w := range m.warnings() {
		all = append(all, health.Warningf(health.UPS, object+"/"+w.topic, "the UPS %s %s", m.name(), w.text).OfCluster())
	}
	return all
}
