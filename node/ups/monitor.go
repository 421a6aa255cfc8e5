package ups

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/internal/limits"
	"ringo/internal/wait"
	"ringo/node/log"
)

const (
	pollInterval = 5 * time.Second
	// confirmations is how many readings in a row make a low battery or a lost server count.
	confirmations = 2
	// A lost server reports no low battery. So the shutdown then begins with a runtime of at least lostReserve, or,
	// if the runtime is not known, after deadTime, which is the default of upsmon.
	lostReserve = 3 * time.Minute
	deadTime    = 15 * time.Second
)

// Monitor polls the UPS of the node's present configuration. Any goroutine may use it.
type Monitor struct {
	Dial Dialer
	Node func() bundle.Node
	Log  *log.Log

	mu  sync.Mutex // guards what follows
	ups bundle.UPS // zero: none
	err error
	history
}

// history is the state derived from the readings of one UPS.
type history struct {
	last          Reading
	lastRead      time.Time
	low, failures int // readings in a row
	// On battery, cut is when the mains failed, and empty is when the last reported runtime ends.
	cut, empty time.Time
}

// Run polls until ctx ends. It calls low after each poll that finds the battery low. If the server stops answering
// while the UPS is on battery, the last runtime is counted down; on mains that is only a problem.
func (m *Monitor) Run(ctx context.Context, low func(bundle.UPS, Reading)) {
	for ok := true; ok; ok = wait.Sleep(ctx, pollInterval) {
		before := m.condition()
		u, r, err := m.read(ctx)
		if ctx.Err() != nil {
			return
		}
		r, isLow := m.note(u, r, err)
		if now := m.condition(); now != before {
			m.logChange(now == "")
		}
		if isLow {
			low(u, r)
		}
	}
}

// OnMains asks the UPS now.
func (m *Monitor) OnMains(ctx context.Context) bool {
	_, r, err := m.read(ctx)
	return err == nil && r.OnMains()
}

func (m *Monitor) read(ctx context.Context) (bundle.UPS, Reading, error) {
	u := m.Node().UPS
	if u == nil {
		return bundle.UPS{}, Reading{}, nil
	}
	r, err := Read(ctx, m.Dial, *u)
	return *u, r, err
}

// note records a reading or its failure, and reports whether the battery is low, with the reading that shows it.
func (m *Monitor) note(u bundle.UPS, r Reading, err error) (Reading, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if u.Server != m.ups.Server || u.Name != m.ups.Name {
		m.history = history{}
	}
	if err == nil && m.last.OnBattery() && !r.namesPowerSource() { // such as WAIT, while NUT's driver restarts
		err = fmt.Errorf("its status %s is neither mains nor battery", limits.Quote(strings.Join(r.Flags, " ")))
	}
	m.ups, m.err = u, err
	if u.Name == "" {
		return r, false
	}
	now := time.Now()
	if err != nil {
		m.failures++
		r, r.Runtime = m.last, -1
	} else {
		m.last, m.lastRead, m.failures = r, now, 0
	}
	switch {
	case !r.OnBattery():
		m.cut, m.empty = time.Time{}, time.Time{}
	case r.Runtime >= 0:
		m.cut, m.empty = cmp.Or(m.cut, now), now.Add(r.Runtime)
	case m.empty.IsZero():
		m.cut = cmp.Or(m.cut, now)
	default:
		r.Runtime, r.Estimated = max(m.empty.Sub(now), 0).Truncate(time.Second), true
	}
	switch {
	case r.has("FSD") || r.OnBattery() && r.has("LB"): // the server itself is about to go down
		m.low = confirmations
	case r.OnBattery() && m.isLow(r, now):
		m.low++
	default:
		m.low = 0
	}
	return r, m.low >= confirmations
}

// isLow reports whether a UPS on battery is about to run out. The caller holds mu.
func (m *Monitor) isLow(r Reading, now time.Time) bool {
	u, lost := m.ups, m.err != nil
	switch {
	case u.After > 0 && now.Sub(m.cut) >= u.After, r.Charge >= 0 && r.Charge < u.BelowCharge:
		return true
	case lost && r.Runtime >= 0:
		return r.Runtime < max(u.Below, lostReserve)
	case lost:
		return now.Sub(m.lastRead) >= deadTime
	}
	return r.Runtime >= 0 && r.Runtime < u.Below
}

// condition returns a text that changes whenever the set of problems does.
func (m *Monitor) condition() (text string) {
	for _, p := range m.Problems() {
		text += fmt.Sprintln(p.Object, p.Severity)
	}
	return text
}

func (m *Monitor) logChange(fine bool) {
	status := m.Status()
	if !fine {
		m.Log.Warnf("UPS %s", status)
	} else if status != "" {
		m.Log.Infof("UPS %s", status)
	}
}
