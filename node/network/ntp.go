package network

import (
	"context"
	"net"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/network/sntp"
	"ringo/node/health"
)

// KeepTime steers the node's clock by NTP until the node powers off.
func (m *Manager) KeepTime(steer func(step time.Duration, perBillion int64)) {
	defer m.env.Log.Recover("the clock's correction")
	c := sntp.New(sntp.Config{
		Servers: m.timeServers,
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			return m.Dial(ctx, bundle.RoleManagement, network, address)
		},
		Now: time.Now, Steer: steer, Log: m.env.Log.Infof,
	})
	m.clock.Store(c)
	c.Run(m.env.Life)
}

func (m *Manager) timeProblems() []health.Problem {
	if c := m.clock.Load(); c != nil {
		if err := c.Problem(); err != nil {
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
