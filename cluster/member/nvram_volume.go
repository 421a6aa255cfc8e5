package member

import (
	"cmp"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"ringo/cluster/core/state"
	"ringo/internal/oplock"
	"ringo/node/vm"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/pool"
	slots "ringo/storage/state"
)

// nvramSize is the size of an NVRAM volume: two slots, each for a header and nvram.MaxRecord.
const nvramSize = 256 << 10

// whileMoving repeats f for up to nvramTimeout while it fails because the NVRAM is being moved.
func whileMoving(f func() error) error {
	for end := time.Now().Add(nvramTimeout); ; time.Sleep(50 * time.Millisecond) {
		if err := f(); !errors.Is(err, pool.ErrInUse) && !errors.Is(err, pool.ErrAbsent) || time.Now().After(end) {
			return err
		}
	}
}

// ReadNVRAM implements vm.Cluster.
func (s *session) ReadNVRAM(name string) (content []byte, err error) {
	err = whileMoving(func() error {
		v := s.m.VM(name)
		if v == nil {
			return fmt.Errorf("%w: VM %q", state.ErrNotFound, name)
		}
		content, err = s.readNVRAM(v.NVRAM)
		return err
	})
	return content, err
}

func (s *session) readNVRAM(n state.NVRAM) ([]byte, error) {
	if n.Volume == 0 {
		return s.m.c.Node.Pools.OpenNVRAM(n.Content)
	}
	d, err := s.pools.ReadNVRAM(n.Volume)
	if err != nil {
		return nil, fmt.Errorf("NVRAM: %w", err)
	}
	store, err := slots.Open(d)
	if closed := d.Close(); store == nil || closed != nil {
		return nil, fmt.Errorf("NVRAM: %w", errors.Join(err, closed))
	}
	return store.Text(), nil
}

// nvramStore reads and writes the NVRAM of a VM that this node owns, wherever the state says it is.
type nvramStore struct {
	host  *host
	key   string
	owner *haVM
	vm    *vm.VM

	closed atomic.Bool
	handle atomic.Pointer[block.Handle] // nil unless the volume is open

	mu     oplock.Mutex // held during I/O; guards the fields below
	volume catalog.ID
	slots  *slots.Store
}

// attachNVRAM gives a VM that this node has added its NVRAM. A VM that has migrated here has the content
// already, and does not wait for its volume.
func (h *host) attachNVRAM(g *haVM, record *state.VM, v *vm.VM) (err error) {
	n := &nvramStore{host: h, key: record.Key(), owner: g, vm: v}
	g.nvram.Store(n)
	content := record.NVRAM.Content
	if record.NVRAM.Volume != 0 {
		if vm.IsOn(v.Machine().State()) {
			v.NVRAM().AttachLater(n.load, n.store)
			return nil
		}
		if content, err = n.load(); err != nil {
			return err
		}
	}
	v.NVRAM().Attach(content, n.store)
	return nil
}

func (n *nvramStore) load() ([]byte, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	content, onVolume, err := n.locate()
	if onVolume {
		content = n.slots.Text()
	}
	return content, err
}

// locate opens the VM's volume, or returns the content that the state has. The caller holds mu.
func (n *nvramStore) locate() (content []byte, onVolume bool, err error) {
	err = whileMoving(func() error {
		epoch, _ := n.host.lease(n.key)
		record := n.host.record(n.key)
		mine := record != nil && record.Epoch == epoch
		now := cmp.Or(record, &state.VM{}).NVRAM
		content, onVolume = now.Content, now.Volume != 0
		switch {
		case !mine || n.closed.Load():
			return fmt.Errorf("%w: VM %q is not on this node any more", state.ErrStale, n.vm.Name())
		case now.Volume == n.volume && n.handle.Load() != nil:
			return nil
		}
		n.release()
		if !onVolume {
			return nil
		}
		return n.open(now.Volume)
	})
	return content, onVolume && err == nil, err
}

func (n *nvramStore) open(id catalog.ID) error {
	pools := n.host.node.Pools.Cluster()
	if pools == nil {
		return ErrNoCluster
	}
	h, err := n.vm.OpenNVRAMVolume(func() (*clusterpool.Disk, error) { return pools.OpenNVRAM(id, n.key, n.vm.Name()) })
	if err != nil {
		return fmt.Errorf("NVRAM: %w", err)
	}
	n.handle.Store(h)
	n.volume = id
	if n.slots, err = slots.Open(h); n.slots == nil || n.closed.Load() {
		n.release()
		return fmt.Errorf("NVRAM: its volume cannot be read: %w", errors.Join(err, clusterpool.ErrUnavailable))
	}
	if err != nil {
		n.host.node.Log.Errorf("VM %s: the last change of its NVRAM is lost: %v", n.vm.Name(), err)
	}
	return nil
}

func (n *nvramStore) store(content []byte) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	_, onVolume, err := n.locate()
	if err == nil && !onVolume {
		refused := n.host.storeNVRAM(n.key, n.owner, n.vm.NVRAM().Sealed(content))
		if !errors.Is(refused, state.ErrStale) {
			return refused
		}
		if _, onVolume, err = n.locate(); !onVolume { // else it has just moved
			return refused
		}
	}
	if err != nil {
		return err
	}
	err = n.slots.Save(content)
	if err != nil { // either slot may be the newer one now
		n.release()
	}
	return err
}

// release closes the volume. The next store opens it again.
func (n *nvramStore) release() {
	if h := n.handle.Swap(nil); h != nil {
		_ = h.Close() // each Save has flushed
	}
}

// closeNVRAM ends the store of a VM that the node no longer has.
func (g *haVM) closeNVRAM() {
	if n := g.nvram.Swap(nil); n != nil {
		n.closed.Store(true)
		n.release()
	}
}

// pauseNVRAM closes a VM's NVRAM volume, if this node has the VM, and delays its writes until resume is called or
// nvramPause has passed. This only helps a move to succeed. Safety does not depend on it, since the state refuses
// outdated content.
func (h *host) pauseNVRAM(key string) (resume func()) {
	var n *nvramStore
	if g := h.find(key); g != nil {
		n = g.nvram.Load()
	}
	if n == nil {
		return func() {}
	}
	n.mu.Lock()
	n.release()
	resume = sync.OnceFunc(n.mu.Unlock)
	time.AfterFunc(nvramPause, resume)
	return resume
}
