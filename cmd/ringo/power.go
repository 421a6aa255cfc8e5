package main

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/control/node/maintenance"
	"ringo/drivers/acpipm"
	"ringo/drivers/cpupower"
	"ringo/drivers/inventory"
	"ringo/drivers/pci"
	"ringo/node"
	"ringo/nucleus"
)

// power is the machine's power management.
type power struct {
	cpus  cpupower.Setup
	meter *cpupower.Meter
	pm    *acpipm.PM

	mu     sync.Mutex
	button string // what a press does

	// maintenance migrates HA VMs away before a power-off. It is nil on a node without keys.
	maintenance atomic.Pointer[maintenance.Manager]
}

func startPower(policy cpupower.Policy) *power {
	p := &power{pm: acpipm.New(pci.Host(), nucleus.ACPITable("FACP")), button: "left to the firmware so far"}
	p.cpus, p.meter = cpupower.Host(policy)
	return p
}

// serveButton shuts the node down when the power button is pressed, unless that is not wanted.
func (p *power) serveButton(n *node.Node, wanted bool) {
	defer n.Log.Recover("the power button")
	if !wanted {
		p.setButton("left to the firmware (power-button=off)")
		return
	}
	if err := p.pm.TakeButton(); err != nil {
		p.setButton(fmt.Sprintf("left to the firmware: %v", err))
		n.Log.Infof("the power button cannot shut this node down: %v", err)
		return
	}
	p.setButton("shuts the node down")
	for ctx := context.Background(); p.pm.WaitButton(ctx) == nil; {
		n.Log.Warnf("the power button was pressed: the node shuts down")
		if err := p.shutDown(ctx, n); err != nil {
			n.Log.Errorf("power button: %v", err)
		}
	}
}

func (p *power) shutDown(ctx context.Context, n *node.Node) error {
	if m := p.maintenance.Load(); m != nil {
		return m.PowerButton(ctx)
	}
	time.Sleep(time.Second / 2) // a node without VMs would be off before its console shows why
	return n.PowerOff(ctx)
}

func (p *power) setButton(does string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.button = does
}

// write adds its lines to a report.
func (p *power) write(t *inventory.Text) {
	t.Line("frequency", "%s", p.cpus.Frequency)
	if mhz := p.meter.MHz(); len(mhz) > 0 && slices.Max(mhz) > 0 {
		t.Line("measured", "%d to %d MHz: the slowest and the fastest CPU while busy, since the start", slices.Min(mhz), slices.Max(mhz))
	}
	var deep uint64
	for i := range nucleus.CPUs() {
		deep += nucleus.StatsOf(i).DeepIdles
	}
	t.Line("idle", "%v%s", p.cpus.Idle, choose(deep > 0, fmt.Sprintf("; entered %d times", deep), ""))
	t.Line("cores", "%s", p.cpus.Cores())
	p.mu.Lock()
	defer p.mu.Unlock()
	t.Line("power button", "%s", p.button)
}
