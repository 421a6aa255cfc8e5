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

// Monitor reads the SMART data and measures the latency of a host's disks. Any goroutine may use it.
type Monitor struct {
	Disks        *Disks
	Infof, Warnf func(format string, args ...any)
	// ReportsLatency says whether a disk's user reports a slow disk by itself, so that the monitor need not. It may be
	// nil.
	ReportsLatency func(user string) bool

	mu        sync.Mutex
	reports   map[block.Disk]report
	latencies map[block.Disk]block.LatencyMonitor
}

// report is the last reading of a disk that has succeeded.
type report struct {
	block.Health
	read  time.Time
	erred time.Time // when MediaErrors last grew
}

// Run watches the disks, also those that are added later, until ctx ends. Each has its own goroutine, so one
// that hangs delays no other.
func (m *Monitor) Run(ctx context.Context) {
	go m.measure(ctx)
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
	next := report{h, time.Now(), last.erred}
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

// Reading is what is known of a disk.
type Reading struct {
	Disk
	block.Health
	Read     time.Time // zero if it has no SMART data
	Findings string
	Latency  *block.LatencyMonitor // nil if its driver does not measure it
}

// Readings returns the last reading of each disk. It does not wait for any disk.
func (m *Monitor) Readings() (all []Reading) {
	disks := m.Disks.List()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, d := range disks {
		last := m.reports[d.Disk]
		r := Reading{Disk: d, Health: last.Health, Read: last.read, Findings: last.findings()}
		if l, ok := m.latencies[d.Disk]; ok {
			r.Latency = &l
		}
		all = append(all, r)
	}
	return all
}

// Problems reports each disk that has SMART findings, and each that is slow.
func (m *Monitor) Problems() (all []health.Problem) {
	for _, r := range m.Readings() {
		switch {
		case !m.isSlow(&r):
		case IsRecovering(*r.Latency):
			all = append(all, Recovering("disk "+r.Name, "the disk "+r.Name, *r.Latency))
		default:
			all = append(all, health.Warningf(health.DiskSlow, "disk "+r.Name, "the disk %s is slow, with a latency of %v; check its SMART data and its cable, and replace it",
				r.Name, r.Latency.Mean.Round(time.Millisecond)))
		}
		if r.Findings == "" {
			continue
		}
		i := r.Info()
		p := health.Warningf(health.DiskHealth, "disk "+r.Name, "the disk %s (%q, serial number %q) reports: %s", r.Name, i.Model, i.Serial, r.Findings)
		if r.Failure != "" || r.Unreadable > 0 || r.Wear >= wornPercent {
			p.Text += "; replace it"
		}
		if r.Failure != "" {
			p.Severity = health.Critical
		}
		all = append(all, p)
	}
	return all
}
