package snapshot

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"ringo/internal/wait"
	"ringo/node/health"
	"ringo/node/log"
	"ringo/node/vm"
)

const (
	// scheduled begins the name of each snapshot that a schedule takes. The time in UTC follows.
	scheduled     = "auto+"
	scheduledTime = "060102-1504"
	// scheduleTime is between two looks at the schedules.
	scheduleTime = time.Minute
)

// Housekeeper does the periodic work on snapshots: schedules, expiry and the clean-up after failures. Any goroutine
// may use it.
type Housekeeper struct {
	env       *Env
	snapshots *Manager
	suspects  atomic.Pointer[map[string]bool] // the leftovers of renames that the last Tidy has seen
	problems  atomic.Pointer[[]health.Problem]
}

// NewHousekeeper returns the Housekeeper of the snapshots of m. It starts no goroutine.
func NewHousekeeper(m *Manager) *Housekeeper { return &Housekeeper{env: &m.env, snapshots: m} }

// Run takes the scheduled snapshots of this node's VMs, deletes expired ones and tidies up, until ctx ends.
func (h *Housekeeper) Run(ctx context.Context) {
	for wait.Sleep(ctx, scheduleTime) {
		h.Tidy()
		problems := h.expire()
		for _, v := range h.env.VMs.List() {
			if err := h.followSchedule(ctx, v); err != nil {
				p := health.Warningf(health.Snapshot, "vm "+v.Name(), "the snapshot schedule of VM %s fails: %v", v.Name(), err)
				if !slices.ContainsFunc(h.Problems(), func(old health.Problem) bool { return old.Object == p.Object }) {
					v.Log().Logf(log.LevelWarn, "%s", p.Text)
				}
				problems = append(problems, p)
			}
		}
		h.problems.Store(&problems)
	}
}

// Problems lists the schedules whose last turn has failed, and the expired snapshots that cannot be deleted.
func (h *Housekeeper) Problems() []health.Problem {
	if all := h.problems.Load(); all != nil {
		return *all
	}
	return nil
}

// followSchedule takes a snapshot of a VM that is on if it has none of the current period, and then
// deletes the oldest ones.
func (h *Housekeeper) followSchedule(ctx context.Context, v *vm.VM) error {
	d := v.Latest()
	if d.SnapshotEvery == 0 || !vm.IsOn(v.Machine().State()) {
		return nil
	}
	all, err := h.snapshots.List(d.Name)
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(s Snapshot) bool { return !strings.HasPrefix(s.Name, scheduled) })
	for _, s := range all {
		if s.partial { // a failure has cut it short, and it must not count for a sound one
			if err := h.snapshots.Delete(d.Name, s.Name); err != nil {
				return err
			}
		}
	}
	all = slices.DeleteFunc(all, func(s Snapshot) bool { return s.partial })
	now, count := time.Now(), len(all)
	older := slices.DeleteFunc(all, func(s Snapshot) bool { return s.Made.Truncate(d.SnapshotEvery).Equal(now.Truncate(d.SnapshotEvery)) })
	if len(older) == count {
		if err := h.snapshots.Take(ctx, d.Name, scheduled+now.UTC().Format(scheduledTime), Options{DisksOnly: true, own: true}); err != nil {
			return err
		}
		count++
	}
	for _, s := range older[:min(max(count-d.SnapshotKeep, 0), len(older))] {
		if err := h.snapshots.Delete(d.Name, s.Name); err != nil {
			return err
		}
	}
	return nil
}

// expire deletes the expired snapshots of the VMs for which this node is responsible.
func (h *Housekeeper) expire() (problems []health.Problem) {
	for _, c := range h.duty().checkpoints() {
		if _, open := h.snapshots.exporting.Load(c.name); open || !h.looksAfter(c.vm) || h.snapshots.unreachable(c) {
			continue
		}
		if a, err := h.snapshots.header(c.pool, c.full(), c.Name); err != nil || a.Expires.IsZero() || time.Now().Before(a.Expires) {
			continue
		}
		h.snapshots.jobs.ifIdle(c.vm, func() {
			if s, err := h.snapshots.find(c.vm, c.name); err != nil || s.volume != c.full() { // it belongs to another VM with that name
				return
			}
			shown := h.snapshots.shown(c.vm, c.name)
			if err := h.snapshots.Delete(c.vm, c.name); err != nil {
				problems = append(problems, health.Warningf(health.Snapshot, "vm "+c.vm+" snapshot "+shown, "the snapshot %s of VM %s has expired, and cannot be deleted: %v", shown, c.vm, err))
			} else {
				h.env.Log.Infof("VM %s: snapshot %s has expired, and was deleted", c.vm, shown)
			}
		})
	}
	return problems
}
