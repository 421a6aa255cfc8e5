package member

import (
	"sync"
	"time"

	"ringo/api/errcode"
	"ringo/storage/catalog"
)

const (
	// peekWait is how long PeekNVRAM waits for a volume.
	peekWait = 2 * time.Second
	// peekLife and failedPeekLife are how long it keeps a result.
	peekLife       = time.Minute
	failedPeekLife = 5 * time.Second
)

var errPeekPending = errcode.Unavailable.New("its NVRAM volume has not answered yet", "try again")

// nvramPeeks are the recent reads of PeekNVRAM. Each costs entries in the cluster log, and any user can
// ask for it.
type nvramPeeks struct {
	mu     sync.Mutex
	recent map[nvramVersion]*nvramPeek
}

// nvramVersion identifies the content of a volume that no VM holds.
type nvramVersion struct {
	volume catalog.ID
	starts uint64
}

type nvramPeek struct {
	done    chan struct{} // closed when the fields below are set
	content []byte
	err     error
}

// PeekNVRAM implements vm.Cluster.
func (s *session) PeekNVRAM(name string) ([]byte, error) {
	var v *catalog.Volume
	if x := s.m.VM(name); x != nil {
		v = s.pools.State().Volumes[x.NVRAM.Volume]
	}
	if v == nil {
		return s.ReadNVRAM(name)
	}
	p := s.peeks.start(nvramVersion{v.ID, v.Starts}, func() ([]byte, error) { return s.ReadNVRAM(name) })
	select {
	case <-p.done:
		return p.content, p.err
	case <-time.After(peekWait):
		return nil, errPeekPending
	}
}

// start returns the recent read of a version, or begins one.
func (c *nvramPeeks) start(version nvramVersion, read func() ([]byte, error)) *nvramPeek {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.recent[version]; p != nil {
		return p
	}
	if c.recent == nil {
		c.recent = map[nvramVersion]*nvramPeek{}
	}
	p := &nvramPeek{done: make(chan struct{})}
	c.recent[version] = p
	go func() {
		defer close(p.done)
		life := peekLife
		if p.content, p.err = read(); p.err != nil {
			life = failedPeekLife
		}
		time.AfterFunc(life, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			delete(c.recent, version)
		})
	}()
	return p
}
