package route

import (
	"time"

	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/catalog"
)

// probeAfter is how many intervals a slow LUN must be idle before it is probed. Reads avoid a slow LUN, so only a probe
// may show that it has recovered. Probing sooner could clear a disk that is slow only for writes.
const probeAfter = 3

// Slow reports whether reads should avoid the LUN.
func (r *Router) Slow() bool { return r.slow.Load() }

// measure updates the LUN's latency, and whether it counts as slow, until the router ends.
func (r *Router) measure() {
	var l block.LatencyMonitor
	_, lun := r.lun()
	far := lun.Site != "" && r.env.Site != "" && lun.Site != r.env.Site // distance is no fault; the nodes of the LUN's own site judge it
	probes := prober{router: r, done: make(chan struct{}, 1)}
	probes.done <- struct{}{}
	for probing := false; wait.Sleep(r.life, block.LatencyInterval); {
		r.queue.mu.Lock()
		counters := r.queue.meter.Read()
		r.queue.mu.Unlock()
		others := counters.Requests > l.Requests+1
		l.Update(counters)
		l.Slow = l.Slow && !far
		r.mu.Lock()
		r.latency = l
		r.mu.Unlock()
		if r.slow.Swap(l.Slow) != l.Slow {
			r.logLatency(l)
		}
		if probing = l.Slow && !others && (probing || l.Idle >= probeAfter); probing {
			probes.send()
		}
	}
}

func (r *Router) logLatency(l block.LatencyMonitor) {
	if l.Slow {
		r.env.Warnf("%s: it is slow, with a latency of %v; mirrored volumes read their other copies", r.name, l.Mean.Round(time.Millisecond))
	} else {
		r.env.Infof("%s: it is no longer slow", r.name)
	}
}

// prober reads single sectors all over a LUN, so that no cache answers.
type prober struct {
	router *Router
	count  uint64
	done   chan struct{} // holds a token while no read is in flight
}

func (p *prober) send() {
	info := p.router.queue.state().info
	if info.Size == 0 {
		return
	}
	select {
	case <-p.done:
	default:
		return
	}
	const goldenRatio = 0x9e3779b97f4a7c15
	p.count++
	sector := uint64(info.Sector)
	offset := p.count * goldenRatio % (info.Size / sector) * sector
	go func() {
		port := p.router.Open(func(*catalog.State) bool { return true })
		_ = block.ReadAt(port, make([]byte, sector), offset) // the meter has the result
		_ = port.Close()                                     // it never fails
		p.done <- struct{}{}
	}()
}
