package nvmetcp

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"ringo/internal/oplock"
	"ringo/storage/block"
)

// Registry is a namespace that many nodes write to.
type Registry struct {
	multipath
	keying   oplock.Mutex  // held during Register; taken before mu
	evicting chan struct{} // full during Evict

	// mu protects the rest.
	key      uint64        // of the last Register
	enrolled []*controller // those that took it
	onChange func()
}

var (
	_ block.Registry        = (*Registry)(nil)
	_ block.Waiver          = (*Registry)(nil)
	_ block.UncheckedWriter = (*Registry)(nil)
)

// OpenRegistry connects to a namespace. ctx bounds only the opening.
func OpenRegistry(ctx context.Context, c Config) (*Registry, error) {
	g := &Registry{evicting: make(chan struct{}, 1)}
	if err := g.open(ctx, c, g); err != nil {
		return nil, err
	}
	return g, nil
}

// Submit implements block.Disk.
func (g *Registry) Submit(_ int, batch []*block.Request) {
	for _, r := range batch {
		g.submit(r)
	}
}

// Abort implements block.Disk. Only Disconnect gives requests up, and only a fence ends them for certain.
func (g *Registry) Abort(func(*block.Request) bool) {}

// NextData implements block.Disk. It knows no holes.
func (g *Registry) NextData(at uint64) (start, length uint64) { return block.AllData(g, at) }

// OnResize implements block.Disk. A Registry reports a new size through OnChange.
func (g *Registry) OnResize(func()) {}

// Close implements block.Disk. The key stays registered.
func (g *Registry) Close() error {
	g.close()
	return nil
}

// Register implements block.Registry. A registration covers all controllers of a host identifier,
// lost ones too. So each key has an identifier of its own, under which the paths connect anew.
func (g *Registry) Register(ctx context.Context, key uint64) error {
	if key == 0 {
		return errors.New("key 0 cannot be registered")
	}
	if err := g.awaitAbort(ctx); err != nil { // whose answer would be lost with its controller
		return err
	}
	defer g.changed()
	g.keying.Lock()
	defer g.keying.Unlock()
	g.mu.Lock()
	// A key with an unanswered write is left to Evict.
	last, settled := g.key, g.quiet.IsZero()
	g.key, g.host, g.enrolled = key, g.config.hostID(key), nil
	g.setKeyed(false)
	g.mu.Unlock()

	present := g.renew(ctx)
	err := g.reserving(ctx, func(r reserver) error {
		p, err := r.report()
		if err == nil {
			err = p.foreign()
		}
		if err == nil {
			err = r.register(p.own, key)
		}
		if err != nil {
			return err
		}
		if last != key && settled {
			_, err = r.evict(actPreempt, key, among([]uint64{last}, p.Keys))
		} else {
			_, err = r.ensure(key)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("NVMe/TCP: %s: registering key %#x: %w", g.config.Subsystem, key, err)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.enrolled = present
	for _, c := range present {
		c.keyed = true
	}
	if last != key {
		g.quiet = time.Time{}
	}
	return nil
}

// renew connects the paths that are up under the current host identifier, and returns the
// controllers that have it. When one is there, a silent path is not waited for long.
func (g *Registry) renew(ctx context.Context) (all []*controller) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var paths sync.WaitGroup
	for _, p := range g.allPaths() {
		if old := g.current(p); old != nil && old.host != g.host {
			paths.Go(func() {
				if err := g.reconnect(ctx, p); err != nil {
					old.fail(err)
				} else {
					time.AfterFunc(g.config.timeouts.stagger, cancel)
				}
			})
		}
	}
	paths.Wait()
	for _, p := range g.allPaths() {
		if c := g.current(p); c != nil && c.host == g.host {
			all = append(all, c)
		}
	}
	return all
}

// Fences implements block.Registry.
func (g *Registry) Fences(ctx context.Context) (f block.Fences, err error) {
	err = g.reserving(ctx, func(r reserver) error {
		f, err = r.fences()
		return err
	})
	return f, err
}

// Evict implements block.Registry by Preempt and Abort. A key that is missing without a marker has no
// commands: a Registry removes a key without an abort only then.
func (g *Registry) Evict(ctx context.Context, keys ...uint64) error {
	// Linux's target crashes if it frees a controller while it aborts that host's commands.
	g.mu.Lock()
	freed := g.dropped.Add(g.config.timeouts.teardown)
	g.mu.Unlock()
	if !sleep(ctx, time.Until(freed)) {
		return ctx.Err()
	}
	select {
	case g.evicting <- struct{}{}:
		defer func() { <-g.evicting }()
	case <-ctx.Done():
		return ctx.Err()
	}
	return g.config.Aborts.Note(g.removeKeys(keys, func(key uint64) error {
		_, err := g.abortKeys(ctx, key, slices.Clone(keys))
		return err
	}))
}

// Sweep implements block.Registry.
func (g *Registry) Sweep(ctx context.Context, keys ...uint64) error {
	return g.removeKeys(keys, func(key uint64) error {
		return g.reserving(ctx, func(r reserver) error {
			_, err := r.evict(actPreempt, key, keys)
			return err
		})
	})
}

// removeKeys checks the victims, and calls remove with this node's key.
func (g *Registry) removeKeys(victims []uint64, remove func(key uint64) error) error {
	g.mu.Lock()
	key := g.key
	g.mu.Unlock()
	if key == 0 {
		return fmt.Errorf("%w: this node has registered no key", block.ErrFenced)
	}
	if err := checkVictims(key, victims); err != nil {
		return err
	}
	err := remove(key)
	if errors.Is(err, block.ErrFenced) {
		g.unkey(key)
	}
	return err
}

// WriteUnchecked implements block.UncheckedWriter.
func (g *Registry) WriteUnchecked(ctx context.Context, sector []byte, offset uint64) error {
	g.mu.Lock()
	info := g.ns.info
	live := slices.DeleteFunc(slices.Clone(g.enrolled), func(c *controller) bool { return !c.usable() })
	g.mu.Unlock()
	if len(sector) != int(info.Sector) || offset%uint64(info.Sector) != 0 || offset >= info.Size {
		return block.ErrRange
	}
	first, result := offset/uint64(info.Sector), block.ErrNotSent
	for i, c := range live {
		_, err := c.io.exec(ctx, newEntry(opWrite, g.config.Namespace, uint32(first), uint32(first>>32)), slices.Clone(sector))
		if err == nil {
			return nil
		}
		if i == 0 || !errors.Is(err, block.ErrFenced) {
			result = err
		}
	}
	return result
}

// Disconnect implements block.Registry.
func (g *Registry) Disconnect() {
	g.disconnect(errors.New("it was dropped with requests in flight"), anyRequest)
}

// State implements block.Registry.
func (g *Registry) State() (s block.RegistryState) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, p := range g.paths {
		if c := p.controller; c.usable() {
			s.Up++
			if c.keyed {
				s.Registered++
			}
		}
	}
	return s
}

// OnChange implements block.Registry.
func (g *Registry) OnChange(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.onChange = f
}

func (g *Registry) changed() {
	g.mu.Lock()
	f := g.onChange
	g.mu.Unlock()
	if f != nil {
		f()
	}
}

func (*Registry) repeats() bool { return false }

func (*Registry) needsKey(op block.Op) bool { return op != block.Read }

func (g *Registry) audit(c *controller) {
	g.mu.Lock()
	key, keyed := g.key, c.keyed
	g.mu.Unlock()
	r, err := g.reserver(c.life, c)
	if err != nil || !keyed {
		return
	}
	if p, err := r.report(); err == nil && (p.own != key || p.kind != registrantsOnly) {
		g.unkey(key)
	}
}

// unkey notes that a key or the reservation is gone.
func (g *Registry) unkey(key uint64) {
	g.mu.Lock()
	if g.key == key {
		g.setKeyed(false)
	}
	g.mu.Unlock()
	g.changed()
}

// ProbeDrain implements block.Registry. The protocol itself promises that a preemption ends the victim's writes.
func (g *Registry) ProbeDrain(context.Context, uint64) error { return nil }

// RestartTime implements block.Registry.
func (g *Registry) RestartTime() time.Duration { return 0 }
