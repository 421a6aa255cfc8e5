package unlock

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/internal/wait"
	"ringo/storage/catalog"
	"ringo/storage/crypt/poolkey"
)

const (
	// attemptTimeout limits a question to a peer or a Tang server.
	attemptTimeout = 30 * time.Second
	// roundTime is how long a round of questions is waited for. Slower ones go on beside the next rounds, so that a
	// silent source delays no other. retryInterval is the pause between two rounds.
	roundTime     = 4 * time.Second
	retryInterval = 2 * time.Second
	briefWait     = 100 * time.Millisecond
)

// Sources are the places where a node can get the keys of its pools. The zero value has none.
type Sources struct {
	Vault *Vault
	// Client returns an HTTP client for a Tang server, or nil while the node has no network.
	Client func(origin *url.URL) *http.Client
	// Members lists the nodes that may ask for keys and be asked. If it is nil, all nodes of the catalog count.
	Members func() []string
	// Kept has the keys that a live restart has handed over.
	Kept []*poolkey.Key
}

// Env is what a Keyring needs of its node.
type Env struct {
	Sources
	Node    string
	Catalog uint64 // tells this Log from the node's other catalogs
	Log     catalog.Log
	// Dial connects to a peer, which calls Answer.
	Dial         func(ctx context.Context, peer string) (net.Conn, error)
	Infof, Warnf func(format string, args ...any)
}

// Keyring has the keys of the pools of one catalog. Any goroutine may use it.
type Keyring struct {
	env    Env
	hurry  chan struct{}  // asks for an attempt now
	change wait.Signal    // a key has come, or an attempt has ended
	work   sync.WaitGroup // the goroutines for which Run waits

	mu         sync.Mutex              // protects the fields below
	keys       map[string]*poolkey.Key // by ID; never forgotten, since an NVRAM may be sealed with one
	reasons    map[string]string       // why the last attempt has failed, by the ID of the key
	failures   map[sourceID]error      // the last one of each source of a locked pool
	bindings   map[string]bindingCheck // by the ID of a Tang method
	begun      uint64                  // counts the attempts that have begun
	ended      uint64
	storeError error
}

// New returns a keyring that has only the kept keys. The caller runs it.
func New(env Env) *Keyring {
	r := &Keyring{
		env: env, hurry: make(chan struct{}, 1),
		keys: map[string]*poolkey.Key{}, reasons: map[string]string{}, failures: map[sourceID]error{},
	}
	for _, k := range env.Kept {
		r.keys[k.ID()] = k
	}
	return r
}

// All returns the keys that the node has.
func (r *Keyring) All() []*poolkey.Key {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Values(r.keys))
}

// Key returns the key with the given ID, or nil.
func (r *Keyring) Key(id string) *poolkey.Key {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.keys[id]
}

// Add enters a key. That unlocks the pools that use it, including pools that are created later.
func (r *Keyring) Add(k *poolkey.Key) {
	r.mu.Lock()
	r.keys[k.ID()] = k
	delete(r.reasons, k.ID())
	r.mu.Unlock()
	r.change.Notify()
	r.wake()
}

func (r *Keyring) wake() {
	select {
	case r.hurry <- struct{}{}:
	default:
	}
}

// Await returns the key with the given ID. If the key is missing, Await waits for one more attempt to get it, and
// returns nil if that fails. If the last attempt has failed already, it waits only briefly.
func (r *Keyring) Await(ctx context.Context, id string) *poolkey.Key {
	if k := r.Key(id); k != nil {
		return k
	}
	if r.WhyLocked(id) != "" {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, briefWait)
		defer cancel()
	}
	changes := r.change.Watch()
	defer changes.Close()
	r.mu.Lock()
	next := r.begun + 1
	r.mu.Unlock()
	for {
		r.mu.Lock()
		k, over := r.keys[id], r.ended >= next
		r.mu.Unlock()
		if k != nil || over {
			return k
		}
		r.wake()
		select {
		case <-changes.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// WhyLocked says why the last attempt to get a key has failed; empty if none has.
func (r *Keyring) WhyLocked(id string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.reasons[id]
}

// StoreError returns the error of the last Sync, or nil.
func (r *Keyring) StoreError() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.storeError
}

// Run unlocks pools, keeps the vault in line with their methods, and checks their Tang servers, until ctx ends.
func (r *Keyring) Run(ctx context.Context) {
	defer r.work.Wait()
	r.work.Go(func() { r.watchBindings(ctx) })
	var seen map[string]*catalog.Encryption
	var number uint16 // this node's number in the catalog, which its shares depend on
	var retry <-chan time.Time
	for due := true; ctx.Err() == nil; {
		s, newer := r.env.Log.State()
		if now := encryptions(s); due || !maps.Equal(now, seen) || number != s.Nodes[r.env.Node] {
			seen = now
			number = s.Nodes[r.env.Node]
			due = false
			retry = nil
			if unlocked := r.unlockAll(ctx); r.Sync() != nil || !unlocked {
				retry = time.After(retryInterval)
			}
		}
		select {
		case <-newer:
		case <-retry:
			due = true
		case <-r.hurry:
			due = true
		case <-ctx.Done():
		}
	}
}

// encryptions returns the Encryption of each pool, which is nil for a plain pool.
func encryptions(s *catalog.State) map[string]*catalog.Encryption {
	all := map[string]*catalog.Encryption{}
	for name, p := range s.Pools {
		all[name] = p.Encryption
	}
	return all
}

// unlockAll makes one attempt for each locked pool, and reports whether none is left.
func (r *Keyring) unlockAll(ctx context.Context) bool {
	r.mu.Lock()
	r.begun++
	r.mu.Unlock()
	s, _ := r.env.Log.State()
	locked := func(p *catalog.Pool) bool { return p.KeyID() != "" && r.Key(p.KeyID()) == nil }
	pools := slices.SortedFunc(maps.Values(s.Pools), func(a, b *catalog.Pool) int { return strings.Compare(a.Name, b.Name) })
	var all sync.WaitGroup
	for _, p := range pools {
		if locked(p) {
			all.Go(func() { r.attempt(ctx, s, p) })
		}
	}
	all.Wait()
	r.mu.Lock()
	r.ended++
	r.mu.Unlock()
	r.change.Notify()
	return !slices.ContainsFunc(pools, locked)
}

// source is one way to a key.
type source struct {
	name string
	get  func(context.Context) (*poolkey.Key, error)
}

type sourceID struct{ keyID, name string }

var errSilent = errors.New("it does not answer")

// attempt tries to unlock one pool. It tries the stored key first, and then asks all other sources at once. It waits
// for them at most for roundTime.
func (r *Keyring) attempt(ctx context.Context, s *catalog.State, p *catalog.Pool) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	sources := slices.Concat(r.tangSources(p), r.peerSources(s, p))
	listed := sources
	if stored := r.storedSource(p); stored != nil {
		listed = slices.Concat([]source{*stored}, sources)
		if r.ask(ctx, p, *stored) {
			cancel()
			return
		}
	}
	var all sync.WaitGroup
	for _, x := range sources {
		all.Go(func() {
			if r.ask(ctx, p, x) {
				cancel()
			}
		})
	}
	ended := make(chan struct{})
	r.work.Go(func() {
		all.Wait()
		cancel()
		close(ended)
	})
	select {
	case <-ended:
	case <-time.After(roundTime):
	}
	if len(s.LUNsOf(p.Name)) > 0 { // a pool without LUNs is still being created
		r.noteFailure(p, r.lastFailures(p, listed))
	}
}

// ask asks one source for a pool's key, and reports whether it has given it.
func (r *Keyring) ask(ctx context.Context, p *catalog.Pool, x source) bool {
	k, err := x.get(ctx)
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = errSilent
	}
	r.mu.Lock()
	r.failures[sourceID{p.KeyID(), x.name}] = err
	first := err == nil && r.keys[p.KeyID()] == nil
	if first {
		r.keys[k.ID()] = k
	}
	r.mu.Unlock()
	if first {
		r.Add(k)
		r.env.Infof("pool %s: unlocked by %s", p.Name, x.name)
	}
	return err == nil
}

// lastFailures words the last failure of each source. For a slow source it is from an earlier round.
func (r *Keyring) lastFailures(p *catalog.Pool, sources []source) (all []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, x := range sources {
		all = append(all, fmt.Sprintf("%s: %v", x.name, cmp.Or(r.failures[sourceID{p.KeyID(), x.name}], errSilent)))
	}
	return all
}

// noteFailure records why a pool is still locked. It logs only the first failed attempt.
func (r *Keyring) noteFailure(p *catalog.Pool, failures []string) {
	const most = 4
	why := strings.Join(failures[:min(len(failures), most)], "; ")
	if why == "" {
		why = "it has no unlock method that works without a person"
	}
	r.mu.Lock()
	locked, known := r.keys[p.KeyID()] == nil, r.reasons[p.KeyID()] != ""
	if locked {
		r.reasons[p.KeyID()] = why
	}
	r.mu.Unlock()
	if locked && !known {
		r.env.Warnf("pool %s: is locked: %s", p.Name, why)
	}
}
