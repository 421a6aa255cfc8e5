package ups

import (
	"context"
	"fmt"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/internal/wait"
	"ringo/node/health"
	"ringo/node/log"
)

const (
	pollInterval = 5 * time.Second
	// confirmations is how many readings in a row make a low battery or a lost server count.
	confirmations = 2
)

// Monitor polls the UPS of the node's present configuration. Any goroutine may use it.
type Monitor struct {
	Dial Dialer
	Node func() bundle.Node
	Log  *log.Log

	mu            sync.Mutex // guards what follows
	ups           bundle.UPS // zero: none
	last          Reading
	err           error
	low, failures int // readings in a row
}

// Run polls until ctx ends. It calls low after each reading that finds the battery low. A server that does not
// answer is a problem, and never a reason to shut down.
func (m *Monitor) Run(ctx context.Context, low func(bundle.UPS, Reading)) {
	for ok := true; ok; ok = wait.Sleep(ctx, pollInterval) {
		before := m.state()
		u, r, err := m.read(ctx)
		isLow := m.note(u, r, err)
		if now := m.state(); now != before && ctx.Err() == nil {
			m.logChange(now)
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

// note records a reading, and reports whether the battery is low.
func (m *Monitor) note(u bundle.UPS, r Reading, err error) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if u != m.ups {
		m.ups, m.last, m.low, m.failures = u, Reading{}, 0, 0
	}
	if m.err = err; err != nil {
		m.failures++
		return false
	}
	m.last, m.failures = r, 0
	switch {
	case r.has("FSD") || r.OnBattery() && r.has("LB"): // the server itself is about to go down
		m.low = confirmations
	case r.OnBattery() && r.Runtime >= 0 && r.Runtime < u.Below:
		m.low++
	default:
		m.low = 0
	}
	return m.low >= confirmations
}

// condition is what is wrong with the UPS, if anything.
type condition int

const (
	fine condition = iota
	unreachable
	onBattery
	wornBattery
)

func (m *Monitor) state() condition {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.failures >= confirmations:
		return unreachable
	case m.last.OnBattery() || m.last.has("FSD"):
		return onBattery
	case m.last.has("RB"):
		return wornBattery
	}
	return fine
}

func (m *Monitor) logChange(now condition) {
	if status := m.Status(); now != fine {
		m.Log.Warnf("UPS %s", status)
	} else if status != "" {
		m.Log.Infof("UPS %s", status)
	}
}

// Status describes the UPS in a line; empty if the node has none.
func (m *Monitor) Status() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	name := m.ups.Name + "@" + m.ups.Server
	switch {
	case m.ups.Name == "":
		return ""
	case m.err != nil:
		return fmt.Sprintf("%s cannot be read, so a power cut would cause no shutdown: %v", name, m.err)
	case m.last.has("RB"):
		return fmt.Sprintf("%s is %v, and needs a new battery", name, m.last)
	}
	return fmt.Sprintf("%s is %v", name, m.last)
}

// Problems has an entry unless all is well.
func (m *Monitor) Problems() []health.Problem {
	state := m.state()
	if state == fine {
		return nil
	}
	m.mu.Lock()
	object := "ups " + m.ups.Name + "@" + m.ups.Server
	m.mu.Unlock()
	p := health.Warningf(health.UPS, object, "the UPS %s", m.Status())
	if state == onBattery {
		p.Severity = health.Critical
	}
	p.Cluster = state != unreachable // the way to the server is each node's own
	return []health.Problem{p}
}
