package selftest

import (
	"context"
	"fmt"
	"strings"
	"time"

	"ringo/hv/hvtest"
)

const (
	// repeats is how often a failed case runs again, to tell a race from a plain fault.
	repeats = 2
	// slowExit is far above any processor's CPUID exit, with all mitigations.
	slowExit = 10 * time.Microsecond
)

func (m *Machine) env() hvtest.Env {
	return hvtest.Env{Frames: m.HV.Frames, TSC: m.HV.TSC, TSCHz: m.HV.TSCHz}
}

// on confines guests to cpus while it calls f. It fails if no guest has run there.
func (m *Machine) on(cpus []int, f func() error) error {
	ticks := func() (sum uint64) {
		for _, cpu := range cpus {
			sum += m.GuestTicks(cpu)
		}
		return sum
	}
	m.Confine(cpus)
	defer m.Confine(nil)
	before := ticks()
	if err := f(); err != nil || ticks() != before {
		return err
	}
	return fmt.Errorf("no guest has run on %s", cpuList(cpus))
}

func (c Cores) String() string { return fmt.Sprintf("%s (%s)", cpuList(c.CPUs), c.Kind) }

// cpuList formats ascending CPU numbers as ranges.
func cpuList(cpus []int) string {
	if len(cpus) == 1 {
		return fmt.Sprint("CPU ", cpus[0])
	}
	var ranges []string
	for len(cpus) > 0 {
		n := 1
		for n < len(cpus) && cpus[n] == cpus[0]+n {
			n++
		}
		text := fmt.Sprint(cpus[0])
		if n > 1 {
			text += fmt.Sprint("-", cpus[n-1])
		}
		ranges, cpus = append(ranges, text), cpus[n:]
	}
	return "CPUs " + strings.Join(ranges, ",")
}

func (m *Machine) checkConformance(ctx context.Context, f *Findings) {
	for _, cores := range m.Cores {
		var sum hvtest.Summary
		var detail strings.Builder
		err := m.on(cores.CPUs, func() error {
			for _, c := range hvtest.Cases() {
				if ctx.Err() != nil {
					return fmt.Errorf("the time is over at the case %s", c.Name)
				}
				if c.Skip(m.HV.Backend) != "" {
					sum.Skipped++
				} else if err := m.tryCase(c); err != nil {
					sum.Failed++
					fmt.Fprintf(&detail, "%s on %s %v\n", c.Name, cpuList(cores.CPUs), err)
				} else {
					sum.Passed++
				}
			}
			return nil
		})
		status, text := Passed, fmt.Sprintf("%v: %d cases passed, %d failed, %d need other features", cores, sum.Passed, sum.Failed, sum.Skipped)
		if err != nil {
			text += "; " + err.Error()
		}
		if err != nil || sum.Failed > 0 {
			status = Failed
		}
		f.add(status, text, detail.String())
	}
}

func (m *Machine) tryCase(c hvtest.Case) error {
	err := c.Try(m.HV.Backend, m.env())
	if err == nil {
		return nil
	}
	failures := 1
	for range repeats {
		if c.Try(m.HV.Backend, m.env()) != nil {
			failures++
		}
	}
	return fmt.Errorf("fails %d of %d times: %w", failures, 1+repeats, err)
}

func (m *Machine) measureExits(_ context.Context, f *Findings) {
	for _, cores := range m.Cores {
		var costs []hvtest.ExitCost
		err := m.on(cores.CPUs, func() (err error) {
			costs, err = hvtest.ExitCosts(m.HV.Backend, m.env())
			return err
		})
		if err != nil {
			f.Addf(Failed, "%s: %v", cpuList(cores.CPUs), err)
			continue
		}
		var parts []string
		for _, c := range costs {
			parts = append(parts, fmt.Sprintf("%s %d ns", c.Name, m.duration(c.Ticks).Nanoseconds()))
		}
		text := cpuList(cores.CPUs) + ": " + strings.Join(parts, ", ")
		if m.duration(costs[0].Ticks) > slowExit {
			f.Addf(Warning, "%s; that is as slow as under another hypervisor", text)
		} else {
			f.Addf(Passed, "%s", text)
		}
	}
}

func (m *Machine) duration(ticks uint64) time.Duration {
	return time.Duration(float64(ticks) / float64(m.HV.TSCHz) * float64(time.Second))
}
