package vm

import (
	"fmt"
	"sync"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/internal/cpuclaim"
)

// ErrNoCPU says that a node cannot keep a VM's CPU reservation or its pins.
var ErrNoCPU = errcode.Conflict.New("the node lacks the CPUs", "")

// CPUClaimOf returns what a VM needs of a node's CPUs.
func CPUClaimOf(d *bundle.VM) cpuclaim.Claim {
	return cpuclaim.Of(d.CPUReservation, d.CPUPins.Needs(), d.PinnedReservation())
}

// cpuClaims is admission control for CPUs. A VM has its claim as long as it has its memory. So does a secondary, which
// must be able to take over.
type cpuClaims struct {
	cpus int // that run guests

	mu   sync.Mutex
	byVM map[*VM]cpuclaim.Claim // without empty ones
}

// claim replaces a VM's claim by the one of a definition. After an error it keeps the old one.
func (c *cpuClaims) claim(v *VM, d *bundle.VM) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.fitsLocked(v, d); err != nil {
		return err
	}
	c.setLocked(v, CPUClaimOf(d))
	return nil
}

// fits says why claim would refuse now.
func (c *cpuClaims) fits(v *VM, d *bundle.VM) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.fitsLocked(v, d)
}

func (c *cpuClaims) fitsLocked(v *VM, d *bundle.VM) error {
	others := c.sumLocked(func(other *VM) bool { return other != v })
	if key, why := CPUClaimOf(d).Lack("this node", c.cpus, others); why != "" {
		return d.Problem(key, ErrNoCPU, "VM %s %s", d.Name, why)
	}
	return nil
}

// set changes a VM's claim without a check: to release it, or to go back to the one that it had.
func (c *cpuClaims) set(v *VM, to cpuclaim.Claim) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.setLocked(v, to)
}

func (c *cpuClaims) setLocked(v *VM, to cpuclaim.Claim) {
	if to.IsZero() {
		delete(c.byVM, v)
	} else {
		c.byVM[v] = to
	}
}

func (c *cpuClaims) sum(counts func(*VM) bool) cpuclaim.Claim {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sumLocked(counts)
}

func (c *cpuClaims) sumLocked(counts func(*VM) bool) (sum cpuclaim.Claim) {
	for v, claim := range c.byVM {
		if counts(v) {
			sum = sum.Plus(claim)
		}
	}
	return sum
}

// setCPUs admits the CPU settings of a definition, and gives them to the powered-on VM. The caller holds op.
func (v *VM) setCPUs(d *bundle.VM) error {
	claims := &v.manager.cpus
	if err := claims.claim(v, d); err != nil {
		return err
	}
	err := v.machine().SetCPUs(cpusOf(d))
	if err != nil {
		claims.set(v, CPUClaimOf(v.Definition()))
	}
	return err
}

// CPUs returns how many CPUs of the node run VMs.
func (m *Manager) CPUs() int { return m.cpus.cpus }

// ClaimedCPUs returns the sum of the claims of all VMs.
func (m *Manager) ClaimedCPUs() cpuclaim.Claim { return m.cpus.sum(func(*VM) bool { return true }) }

// CanEverKeepCPUs returns why a VM could not start on this node even if it were the only one.
func (m *Manager) CanEverKeepCPUs(d *bundle.VM) error { return m.keepsCPUs(d, cpuclaim.Claim{}) }

func (m *Manager) keepsCPUs(d *bundle.VM, taken cpuclaim.Claim) error {
	if _, why := CPUClaimOf(d).Lack("this node", m.CPUs(), taken); why != "" {
		return fmt.Errorf("%w: it %s", ErrNoCPU, why)
	}
	return nil
}
