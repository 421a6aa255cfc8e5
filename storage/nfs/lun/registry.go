package lun

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/nfs"
	"ringo/storage/nfs/proto"
	"ringo/storage/nfs/rpc"
	"ringo/storage/share"
)

const (
	defaultSilence = 3 * time.Second
	// answerLimit is how long a server that is alive may take for a request.
	answerLimit    = time.Minute
	connectTimeout = 10 * time.Second
	// The pause between two attempts to connect doubles from firstReconnect to lastReconnect.
	firstReconnect, lastReconnect = 100 * time.Millisecond, 2 * time.Second
	// pollInterval is how often the key and the size are checked, which also renews the leases.
	pollInterval = time.Second
	// restartTime is how long a NAS may take to restart, with its grace period.
	restartTime  = 15 * time.Minute
	closeTimeout = time.Second
)

// Config names a LUN.
type Config struct {
	Share  share.Config
	Number uint16
	// Silence is how long a server may seem dead before its connection is given up; 0: 3 seconds.
	Silence time.Duration
	// Aborts gets the outcome of each Evict. It may be nil.
	Aborts *block.AbortRecord
}

func (c Config) server() nfs.Server {
	return nfs.Server{Config: c.Share, Limits: rpc.Limits{
		Answer: answerLimit, Silence: cmp.Or(c.Silence, defaultSilence), Ping: rpc.Procedure{Program: proto.Program, Version: 4},
	}}
}

// path describes the LUN's only path. down says why it is down, and is nil if it works.
func (c Config) path(down error) block.Path {
	p := block.Path{Portal: c.Share.NFSServer(), State: "active"}
	if down != nil {
		p.State, p.Why = "down", down.Error()
	}
	return p
}

// Registry implements block.Registry. It reconnects by itself.
type Registry struct {
	config  atomic.Pointer[Config]
	life    context.Context
	end     context.CancelFunc
	closed  atomic.Bool
	running sync.WaitGroup
	link    atomic.Pointer[link] // the last one; it may have failed
	changed atomic.Pointer[func()]
	space   atomic.Pointer[Space]
	key     atomic.Uint64 // the key of the last Register
	why     atomic.Pointer[error]
	// unanswered says that a request under key has had no answer, and so may still be running.
	unanswered atomic.Bool
	// unproven has the server markers that have made the last Evict fail.
	unproven atomic.Pointer[[]string]
}

// Space is the size and the free space of the share, in bytes.
type Space struct{ Total, Free uint64 }

// Open makes one attempt to connect to a LUN that exists.
func Open(ctx context.Context, c Config) (*Registry, error) {
	l, err := connect(ctx, c)
	if err != nil {
		return nil, err
	}
	r := new(Registry)
	r.config.Store(&c)
	r.life, r.end = context.WithCancel(context.Background())
	r.link.Store(l)
	r.space.Store(new(Space))
	r.running.Go(r.run)
	return r, nil
}

// run watches a link until it fails, and makes the next.
func (r *Registry) run() {
	for l := r.link.Load(); l != nil; l = r.reconnect() {
		r.link.Store(l)
		r.notify()
		r.watch(l)
		if r.life.Err() != nil {
			return
		}
		r.why.Store(new(l.Conn.Err()))
		r.notify()
	}
}

func (r *Registry) reconnect() *link {
	for pause := firstReconnect; wait.Sleep(r.life, pause); pause = min(2*pause, lastReconnect) {
		ctx, cancel := context.WithTimeout(r.life, connectTimeout)
		l, err := connect(ctx, *r.config.Load())
		cancel()
		if err == nil && l.info.Load().WWN != r.Info().WWN {
			l.Close()
			err = errors.New("the LUN's files were replaced by others, or by a copy")
		}
		if err == nil {
			return l
		}
		r.why.Store(&err)
	}
	return nil
}

func (r *Registry) watch(l *link) {
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for {
		if err := r.poll(l); err != nil && r.life.Err() == nil && proto.StatusOf(err) != proto.ErrDelay {
			l.Conn.Fail(err)
		}
		select {
		case <-ticker.C:
		case <-l.Conn.Done():
			return
		case <-r.life.Done():
			return
		}
	}
}

func (r *Registry) poll(l *link) error {
	if w := l.registered(); w != nil {
		_, _, err := w.Lookup(r.life, l.dir, registered.of(w.key))
		if status := proto.StatusOf(err); status == proto.ErrNoEntry || status.SessionLost() {
			r.fenced(w)
		}
	}
	a, total, free, err := l.Session.AttrAndSpace(r.life, l.data)
	if err != nil {
		return err
	}
	r.space.Store(&Space{total, free})
	if info := *l.info.Load(); a.Size/physical*physical != info.Size {
		info.Size = a.Size / physical * physical
		l.info.Store(&info)
		r.notify()
	}
	return nil
}

// fenced ends a registration: the writer has lost its key, or the server its cache.
func (r *Registry) fenced(w *writer) {
	if !w.fenced.Swap(true) {
		r.notify()
	}
}

func (r *Registry) notify() {
	if f := r.changed.Load(); f != nil && *f != nil {
		(*f)()
	}
}

// up returns the link if it works.
func (r *Registry) up() *link {
	if l := r.link.Load(); l.Conn.Err() == nil {
		return l
	}
	return nil
}

// Info implements block.Disk.
func (r *Registry) Info() block.Info { return *r.link.Load().info.Load() }

// Space returns the share's space as of the last poll.
func (r *Registry) Space() Space { return *r.space.Load() }

// State implements block.Registry.
func (r *Registry) State() (s block.RegistryState) {
	if l := r.up(); l != nil {
		s.Up = 1
		if l.registered() != nil {
			s.Registered = 1
		}
	}
	return s
}

// Paths returns the one path.
func (r *Registry) Paths() []block.Path {
	down := r.link.Load().Conn.Err()
	if why := r.why.Load(); down != nil && why != nil {
		down = *why
	}
	return []block.Path{r.config.Load().path(down)}
}

// SetAddress reconnects if the server has another address now.
func (r *Registry) SetAddress(a share.Address) {
	if c := *r.config.Load(); c.Share.Address != a {
		c.Share.Address = a
		r.config.Store(&c)
		r.link.Load().Conn.Fail(errors.New("the share has another address"))
	}
}

// RestartTime implements block.Registry.
func (r *Registry) RestartTime() time.Duration { return restartTime }

// OnChange implements block.Registry.
func (r *Registry) OnChange(f func()) { r.changed.Store(&f) }

// Disconnect implements block.Registry.
func (r *Registry) Disconnect() {
	if l := r.link.Load(); l.flying.Load() > 0 {
		l.Conn.Fail(errors.New("its requests were given up"))
	}
}

// Abort implements block.Disk. Only Disconnect gives requests up, and only a fence ends them for certain.
func (r *Registry) Abort(func(*block.Request) bool) {}

// NextData implements block.Disk. It knows no holes.
func (r *Registry) NextData(at uint64) (start, length uint64) { return block.AllData(r, at) }

// OnResize implements block.Disk. A Registry reports a new size through OnChange.
func (r *Registry) OnResize(func()) {}

// Close implements block.Disk. The key stays listed.
func (r *Registry) Close() error {
	r.closed.Store(true)
	r.end()
	r.running.Wait()
	l := r.link.Load()
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	for l.flying.Load() > 0 && wait.Sleep(ctx, firstPause) {
	}
	if w := l.registered(); w != nil && l.flying.Load() == 0 {
		w.Destroy(ctx)
	}
	for l.Close(); l.flying.Load() > 0; { // some wait to be repeated
		time.Sleep(firstPause)
	}
	return nil
}
