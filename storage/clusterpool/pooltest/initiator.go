package pooltest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/storage/block"
)

const (
	// silence is how long a connection lasts without an answer, and loginPause how long a node takes to
	// find that a path is back.
	silence    = 3 * time.Second
	loginPause = 500 * time.Millisecond
)

// initiator is a node's access to a LUN. It does what block.Registry promises, and no more.
type initiator struct {
	lun      *LUN
	node     string
	instance int

	sessions []*session // by path; nil while it has none
	key      uint64
	turn     int
	closed   bool
	gone     bool // a disk that has lost its power has to be opened anew
	changed  func()

	cacheLost bool // its next flush reports that
}

// session is a connection. Either end may have given it up while the other has not.
type session struct {
	initiator   *initiator
	nexus       nexus
	key         uint64
	commands    []*Command // whose answers the node waits for
	silentSince time.Time
	forgotten   bool // by the target
}

func (l *LUN) connect(node string, instance int) (i *initiator, err error) {
	l.locked(func() {
		i = &initiator{lun: l, node: node, instance: instance, sessions: make([]*session, l.paths)}
		i.login()
		if i.state().Up == 0 {
			err = errors.New("no path to the LUN")
		} else {
			l.initiators = append(l.initiators, i)
		}
	})
	return i, err
}

func (i *initiator) login() {
	l := i.lun
	for path, s := range i.sessions {
		n := nexus{port: port{i.node, path}, instance: i.instance}
		if s != nil || i.closed || i.gone || l.off || l.cut[n.port] {
			continue
		}
		l.logins++
		if l.kind == Tgt {
			n.login = l.logins
		}
		l.forget(func(old *session) bool { return old.nexus == n })
		i.sessions[path] = &session{initiator: i, nexus: n}
		l.sessions = append(l.sessions, i.sessions[path])
		i.notify()
	}
}

// forget ends sessions at the target, with their commands.
func (l *LUN) forget(which func(*session) bool) {
	l.sessions = slices.DeleteFunc(l.sessions, func(s *session) bool {
		if s.forgotten = which(s); s.forgotten {
			l.after(0, s.drop)
		}
		return s.forgotten
	})
	l.abort(func(c *Command) bool { return c.session.forgotten })
}

// pathsChanged starts the timeouts of silent connections, and lets the others go on.
func (l *LUN) pathsChanged() {
	stalled := l.stalled
	l.stalled = nil
	for _, try := range stalled {
		try()
	}
	for _, i := range l.initiators {
		l.after(loginPause, i.login)
		for _, s := range slices.Clone(i.sessions) {
			if s != nil {
				s.review()
			}
		}
	}
}

func (s *session) review() {
	l := s.initiator.lun
	switch silent := l.kind != Disk && (l.off || l.cut[s.nexus.port]); {
	case !silent && s.forgotten:
		s.drop()
	case !silent:
		s.silentSince = time.Time{}
	case s.silentSince.IsZero():
		s.silentSince = time.Now()
		l.after(silence, func() {
			if !s.silentSince.IsZero() && time.Since(s.silentSince) >= silence {
				s.drop()
			}
		})
	}
}

// drop ends a session at the node. The target goes on with its commands.
func (s *session) drop() {
	i := s.initiator
	if i.sessions[s.nexus.path] != s {
		return
	}
	i.sessions[s.nexus.path] = nil
	for len(s.commands) > 0 {
		s.complete(s.commands[0], i.lost(block.ErrUnanswered))
	}
	i.notify()
	if i.lun.kind != Disk {
		i.lun.after(loginPause, i.login)
	}
}

// lost returns err for a SAN, and block.ErrGone for a node's own disk, which has no paths.
func (i *initiator) lost(err error) error {
	if i.lun.kind == Disk {
		return block.ErrGone
	}
	return err
}

func (s *session) start(c *Command) {
	c.Node = s.nexus.node
	c.Key = s.key
	c.session = s
	s.commands = append(s.commands, c)
	s.initiator.lun.send(c)
}

func (s *session) complete(c *Command, err error) {
	i, at := s.initiator, slices.Index(s.commands, c)
	if at < 0 {
		return
	}
	s.commands = slices.Delete(s.commands, at, at+1)
	if errors.Is(err, block.ErrFenced) && c.Key == i.key {
		i.key = 0
		i.notify()
	}
	i.lun.later = append(i.lun.later, func() { c.done(err) })
}

func (i *initiator) notify() {
	if i.changed != nil {
		i.lun.later = append(i.lun.later, i.changed)
	}
}

// usable returns the sessions that are up, or only those that are registered too.
func (i *initiator) usable(registered bool) []*session {
	return slices.DeleteFunc(slices.Clone(i.sessions), func(s *session) bool {
		return s == nil || registered && i.lun.kind != Disk && (i.key == 0 || s.key != i.key)
	})
}

func (i *initiator) state() block.RegistryState {
	return block.RegistryState{Up: len(i.usable(false)), Registered: len(i.usable(true))}
}

// State implements block.Registry.
func (i *initiator) State() (s block.RegistryState) {
	i.lun.locked(func() { s = i.state() })
	return s
}

// OnChange implements block.Registry.
func (i *initiator) OnChange(f func()) { i.lun.locked(func() { i.changed = f }) }

// Info implements block.Disk.
func (i *initiator) Info() (info block.Info) {
	i.lun.locked(func() { info = i.lun.info() })
	return info
}

// Submit implements block.Disk. The paths take turns.
func (i *initiator) Submit(_ int, batch []*block.Request) {
	info := i.Info()
	for _, r := range batch {
		if err := info.Check(r); err != nil {
			r.Finish(err, false)
			continue
		}
		c := newCommand(r)
		i.lun.locked(func() {
			all := i.usable(r.Op != block.Read)
			i.turn++
			switch {
			case len(all) > 0:
				all[i.turn%len(all)].start(c)
			case i.closed:
				i.lun.later = append(i.lun.later, func() { c.done(block.ErrGone) })
			default:
				i.lun.later = append(i.lun.later, func() { c.done(i.lost(block.ErrNotSent)) })
			}
		})
	}
}

func newCommand(r *block.Request) *Command {
	c := &Command{Op: r.Op, Offset: r.Offset, Length: r.Length, fua: r.FUA}
	switch {
	case r.Op == block.Write && r.Length > 0:
		c.patches = gather(r.Offset, r.Length, r.Pieces)
	case r.Op == block.Discard:
		c.patches = span(r.Offset, r.Length, discarded)
	case r.Op != block.Flush:
		c.patches = span(r.Offset, r.Length, zeroes)
	}
	c.done = func(err error) {
		if err == nil && r.Op == block.Read {
			scatter(c.patches, r.Pieces)
		}
		r.Finish(err, false)
	}
	return c
}

// Disconnect implements block.Registry.
func (i *initiator) Disconnect() {
	i.lun.locked(func() {
		for _, s := range i.usable(false) {
			if slices.ContainsFunc(s.commands, func(c *Command) bool { return c.Step == "" }) {
				s.drop()
			}
		}
	})
}

// Abort implements block.Disk. Only Disconnect gives requests up, and only a fence ends them for certain.
func (i *initiator) Abort(func(*block.Request) bool) {}

// NextData implements block.Disk. It knows no holes.
func (i *initiator) NextData(at uint64) (start, length uint64) { return block.AllData(i, at) }

// OnResize implements block.Disk. A Registry reports a new size through OnChange.
func (i *initiator) OnResize(func()) {}

// Close implements block.Disk.
func (i *initiator) Close() error {
	i.lun.locked(i.close)
	return nil
}

func (i *initiator) close() {
	l := i.lun
	i.closed, l.initiators = true, slices.DeleteFunc(slices.Clone(l.initiators), func(o *initiator) bool { return o == i })
	if l.kind == Disk {
		l.forget(func(s *session) bool { return s.initiator == i })
	}
	for _, s := range i.usable(false) {
		s.drop()
	}
}

// step sends a reservation command on several sessions at once, and returns the sessions on which it succeeded. f runs
// at the target.
func (i *initiator) step(ctx context.Context, name string, by func() []*session, f func(*Command) error) (good []*session, err error) {
	var results []chan error
	var all []*session
	i.lun.locked(func() {
		all = by()
		for _, s := range all {
			result := make(chan error, 1)
			results = append(results, result)
			s.start(&Command{Step: name, control: f, done: func(err error) { result <- err }})
		}
	})
	err = block.ErrNotSent
	for n, result := range results {
		select {
		case err = <-result:
			if err == nil {
				good = append(good, all[n])
			}
		case <-ctx.Done():
			i.lun.locked(func() {
				for _, s := range all[n:] {
					if !slices.ContainsFunc(s.commands, func(c *Command) bool { return c.awaits }) { // it keeps its session
						s.drop()
					}
				}
			})
			return nil, ctx.Err()
		}
	}
	if len(good) > 0 {
		return good, nil
	}
	return nil, err
}

// one selects a session for a step, if possible one that answers.
func (i *initiator) one(registered bool) func() []*session {
	return func() []*session {
		all := i.usable(registered)
		best := max(slices.IndexFunc(all, func(s *session) bool { return s.silentSince.IsZero() }), 0)
		return all[best:min(best+1, len(all))]
	}
}

// Register implements block.Registry.
func (i *initiator) Register(ctx context.Context, key uint64) error {
	if key == 0 {
		return errors.New("key 0 cannot be registered")
	}
	took, err := i.step(ctx, "register", func() []*session {
		i.key = 0
		return i.usable(false)
	}, func(c *Command) error {
		i.lun.register(c.session.nexus, key)
		return nil
	})
	i.lun.locked(func() {
		for _, s := range took {
			s.key, i.key = key, key
		}
		i.notify()
	})
	return err
}

// Fences implements block.Registry.
func (i *initiator) Fences(ctx context.Context) (block.Fences, error) {
	var f block.Fences
	if _, err := i.step(ctx, "read", i.one(false), func(*Command) error {
		f = i.lun.fences()
		return nil
	}); err != nil {
		return block.Fences{}, err
	}
	return f, nil
}

// Sweep implements block.Registry.
func (i *initiator) Sweep(ctx context.Context, keys ...uint64) error {
	return i.preempt(ctx, keys, false)
}

// Evict implements block.Registry.
func (i *initiator) Evict(ctx context.Context, keys ...uint64) error {
	return i.preempt(ctx, keys, true)
}

func (i *initiator) preempt(ctx context.Context, keys []uint64, abort bool) error {
	var own uint64
	i.lun.locked(func() { own = i.key })
	if own != 0 && (slices.Contains(keys, own) || slices.Contains(keys, 0)) {
		return fmt.Errorf("keys %#x: want neither 0 nor this node's own", keys)
	}
	var aborted bool
	_, err := i.step(ctx, "preempt", i.one(true), func(c *Command) (err error) {
		aborted, err = i.lun.preempt(c, keys, abort)
		return err
	})
	if err == nil && abort && !aborted {
		_, err = i.step(ctx, "reset", i.one(true), func(c *Command) error {
			i.lun.reset(c)
			return nil
		})
	}
	switch {
	case errors.Is(err, block.ErrNotSent):
		return block.ErrFenced
	case err != nil && abort && !errors.Is(err, block.ErrFenced):
		return fmt.Errorf("%w: %w", block.ErrUnproven, err)
	}
	return err
}

// ProbeDrain implements block.Registry. The protocol itself promises that a preemption ends the victim's writes.
func (i *initiator) ProbeDrain(context.Context, uint64) error { return nil }

// RestartTime implements block.Registry.
func (i *initiator) RestartTime() time.Duration { return 0 }
