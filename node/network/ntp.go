package network

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/network/sntp"
	"ringo/node/health"
)

// firstAnswerTime is how long after the boot AwaitTime gives up. A NIC takes up to 5 s to get its link.
const firstAnswerTime = 10 * time.Second

// timeKeeper is the node's NTP client.
type timeKeeper struct {
	client  *sntp.Client
	started time.Time
}

// KeepTime begins to steer the node's clock by NTP, until the node powers off. setRTC may be nil.
func (m *Manager) KeepTime(steer func(step time.Duration, perBillion int64), setRTC func(time.Time)) {
	c := sntp.New(sntp.Config{
		Servers: m.timeServers,
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			return m.Dial(ctx, bundle.RoleManagement, network, address)
		},
		Now: time.Now, Steer: steer, SetRTC: setRTC, Log: m.env.Log.Infof,
	})
	m.clock.Store(&timeKeeper{c, time.Now()})
	go func() {
		defer m.env.Log.Recover("the clock's correction")
		c.Run(m.env.Life)
	}()
}

// TrustClock says that the clock continues that of the last start, so that nothing waits for a time server.
func (m *Manager) TrustClock() { m.clockIsRight.Store(true) }

// AwaitTime waits until a time server has corrected the clock, and fails if none does so soon after the boot. It returns
// at once if the node knows no time server, or is powering off.
func (m *Manager) AwaitTime() error {
	c, servers := m.clock.Load(), m.timeServers()
	if c == nil || len(servers) == 0 || m.clockIsRight.Load() {
		return nil
	}
	ctx, cancel := context.WithDeadline(m.env.Life, c.started.Add(firstAnswerTime))
	defer cancel()
	select {
	case <-c.client.Answered():
	case <-ctx.Done():
	}
	select {
	case <-c.client.Answered():
	case <-m.env.Life.Done():
	default:
		return fmt.Errorf("no time server has answered within %v: %s", firstAnswerTime, strings.Join(servers, ", "))
	}
	return nil
}

// AwaitsTime reports whether AwaitTime would wait.
func (m *Manager) AwaitsTime() bool {
	c := m.clock.Load()
	if c == nil || time.Since(c.started) >= firstAnswerTime || m.env.Life.Err() != nil || m.clockIsRight.Load() {
		return false
	}
	select {
	case <-c.client.Answered():
		return false
	default:
		return len(m.timeServers()) > 0
	}
}

func (m *Manager) timeProblems() []health.Problem {
	if c := m.clock.Load(); c != nil {
		if err := c.client.Problem(); err != nil {
			return []health.Problem{health.Warningf(health.TimeServer, "", "%v", err)}
		}
	}
	return nil
}

// timeServers returns the time servers in ringo.yaml, or else the ones that DHCP names.
func (m *Manager) timeServers() []string {
	if list := m.env.Node().NTP; len(list) > 0 {
		return slices.Clone(list)
	}
	var all []string
	for _, w := range m.withRole(bundle.RoleManagement) {
		for _, a := range w.own.NTP() {
			all = append(all, a.String())
		}
	}
	return all
}
