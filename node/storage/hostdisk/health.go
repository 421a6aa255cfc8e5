package hostdisk

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/internal/wait"
	"ringo/node/health"
	"ringo/storage/block"
)

const (
	// healthInterval is between two readings of a disk's SMART data. After each failure it is four times
	// as long, up to maxHealthInterval, since a disk that hangs costs a reset of its controller.
	healthInterval    = 10 * time.Minute
	maxHealthInterval = 24 * time.Hour
	// mediaErrorTime is how long new media errors are a problem.
	mediaErrorTime = 24 * time.Hour
	// wornPercent of its rated endurance make a disk a problem.
	wornPercent = 90
)

// Monitor reads the SMART data of a host's disks. Any goroutine may use it.
type Monitor struct {
	Disks        *Disks
	Infof, Warnf func(format string, args ...any)

	mu      sync.Mutex
	reports map[block.Disk]report
}

// report is the last reading of a disk that has succeeded.
type report struct {
	block.Health
	erred time.Time // when MediaErrors last grew
}

// Run watches the disks, also those that are added later, until ctx ends. Each has its own goroutine, so one
// that hangs delays no other.
func (m *Monitor) Run(ctx context.Context) {
	watched := map[block.Disk]context.CancelFunc{}
	for {
		disks := m.Disks.List()
		maps.DeleteFunc(watched, func(disk block.Disk, stop context.CancelFunc) bool {
			gone := !slices.ContainsFunc(disks, func(d Disk) bool { return d.Disk == disk })
			if gone {
				stop()
			}
			return gone
		})
		for _, d := range disks {
			if r, ok := d.Disk.(block.HealthReader); ok && watched[d.Disk] == nil {
				ctx, stop := context.WithCancel(ctx)
				watched[d.Disk] = stop
				go m.watch(ctx, d, r)
			}
		}
		if !wait.Sleep(ctx, time.Minute) {
			return
		}
	}
}

func (m *Monitor) watch(ctx context.Context, d Disk, r block.HealthReader) {
	defer func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.reports, d.Disk)
	}()
	for interval := healthInterval; ; {
		h, err := r.Health()
		if err == nil {
			interval = healthInterval
			m.record(d, h)
		} else {
			if interval == healthInterval && !errors.Is(err, block.ErrUnsupported) && !errors.Is(err, block.ErrGone) {
				m.Warnf("disk %s: its SMART data cannot be read: %v", d.Name, err)
			}
			interval = min(4*interval, maxHealthInterval)
		}
		if !wait.Sleep(ctx, interval) {
			return
		}
	}
}

// record stores a reading, and logs what is new in it.
func (m *Monitor) record(d Disk, h block.Health) {
	m.mu.Lock()
	defer m.mu.Unlock()
	last, known := m.reports[d.Disk]
	next := report{h, last.erred}
	if known && h.MediaErrors > last.MediaErrors {
		next.erred = time.Now()
	}
	if m.reports == nil {
		m.reports = map[block.Disk]report{}
	}
	m.reports[d.Disk] = next
	if now := next.findings(); now != "" && now != last.findings() {
		m.Warnf("disk %s: %s", d.Name, now)
	} else if !known {
		m.Infof("disk %s: SMART reports no problem", d.Name)
	}
}

// findings says what is wrong with a disk, or is empty.
func (r report) findings() string {
	var all []string
	if r.Failure != "" {
		all = append(all, r.Failure)
	}
	if r.Unreadable > 0 {
		all = append(all, fmt.Sprintf("%d of its sectors cannot be read", r.Unreadable))
	}
	if !r.erred.IsZero() && time.Since(r.erred) < mediaErrorTime {
		all = append(all, fmt.Sprintf("its count of media errors has risen to %d", r.MediaErrors))
	}
	if r.Wear >= wornPercent {
		all = append(all, fmt.Sprintf("%d %% of its rated endurance is used", r.Wear))
	}
	if r.Temperature {
		all = append(all, "its temperature is outside its limits")
	}
	return strings.Join(all, "; ")
}

// Problems has one for each disk with findings. It waits for no disk.
func (m *Monitor) Problems() (all []health.Problem) {
	disks := m.Disks.List()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, d := range disks {
		r := m.reports[d.Disk]
		what := r.findings()
		if what == "" {
			continue
		}
		i := d.Info()
		p := health.Warningf(health.DiskHealth, "disk "+d.Name, "the disk %s (%q, serial number %q) reports: %s", d.Name, i.Model, i.Serial, what)
		if r.Failure != "" {
			p.Severity = health.Critical
		}
		all = append(all, p)
	}
	return all
}
