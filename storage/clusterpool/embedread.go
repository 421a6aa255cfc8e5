package clusterpool

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/remote"
	"ringo/storage/pool"
	"ringo/storage/ram"
)

// Any node can read an embedded volume at any time. While the host has an owner, only that can open it, and the others ask
// the owner. Otherwise the node peeks: it reads without entering itself as a reader, and then checks that the host has had no
// owner meanwhile. So a list of snapshots keeps nobody from starting a VM, or from changing its volume.

const (
	// readTimeout is how long a read of embedded volumes waits for the LUNs, or for the owner of their host.
	readTimeout = 3 * time.Second
	// answerTimeout is how long that owner takes at most. It is shorter, so that the asking node gets the reason.
	answerTimeout = 2 * time.Second
	// silenceTime is how long a node asks an owner nothing after a timeout. A list may need thousands of reads.
	silenceTime = 5 * time.Second
	// maxAttempts bounds the repetitions of a read whose host keeps changing its owner.
	maxAttempts = 5
	// maxBatch is the most embedded volumes that one read returns. It also ends once it has maxEmbeddedSize bytes.
	maxBatch = 32
)

// embeddedQuestion asks the owner of a host for the content of embedded volumes. The answer is a contents.
type embeddedQuestion struct {
	Host  catalog.ID `json:"host"`
	Epoch uint64     `json:"epoch"`
	Names []string   `json:"names"`
}

// contents has the bytes of embedded volumes by name, without the zeroes at their ends.
type contents map[string][]byte

// Generation tells a volume that never changes from earlier volumes of its name.
type Generation struct {
	volume catalog.ID
	since  uint64
}

// Generation returns that of a volume which Keep or Embed has made.
func (p *Pool) Generation(name string) (Generation, error) {
	if host, e := p.manager.State().FindEmbedded(p.name, name); host != nil {
		return Generation{host.ID, e.Since}, nil
	}
	v, _, err := p.Find(name)
	if err != nil {
		return Generation{}, err
	}
	return Generation{volume: v.ID}, nil
}

// openEmbedded returns a copy of an embedded volume in memory. So its user keeps nobody from the host.
func (p *Pool) openEmbedded(name string) (d block.Disk, err error) {
	err = p.ReadEmbedded(name, func(string, Generation) bool { return false }, func(_ string, _ Generation, content block.Disk) { d = content })
	return d, err
}

// ReadEmbedded calls got with a copy of an embedded volume. Opening the host costs more than reading, so it also calls got
// for some others of that host, if they are wanted.
func (p *Pool) ReadEmbedded(name string, wanted func(string, Generation) bool, got func(string, Generation, block.Disk)) error {
	for attempt := 1; ; attempt++ {
		host, _ := p.manager.State().FindEmbedded(p.name, name)
		if host == nil {
			return fmt.Errorf("%w: %s/%s", pool.ErrAbsent, p.name, name)
		}
		names := []string{name}
		for _, e := range host.Embedded {
			if e.Name != name && len(names) < maxBatch && wanted(e.Name, Generation{host.ID, e.Since}) {
				names = append(names, e.Name)
			}
		}
		all, err := p.manager.readFrom(host, names)
		if now := p.manager.State().Volumes[host.ID]; err != nil && (now == nil || now.Epoch != host.Epoch) && attempt < maxAttempts {
			continue // the host has another owner by now, or none
		}
		if _, ok := all[name]; err == nil && !ok {
			err = pool.ErrAbsent
		}
		if err != nil {
			return fmt.Errorf("volume %s/%s, which lies in %s: %w", p.name, name, host.Name, err)
		}
		for _, e := range host.Embedded {
			if content, ok := all[e.Name]; ok {
				got(e.Name, Generation{host.ID, e.Since}, ram.NewPadded(content, e.Size))
			}
		}
		return nil
	}
}

// readFrom reads embedded volumes as the catalog's record of their host demands.
func (m *Manager) readFrom(host *catalog.Volume, names []string) (contents, error) {
	if err := m.checkUnlocked(host.ID); err != nil {
		return nil, err
	}
	if m.AvailableCopies(host) == 0 { // a list would wait for each host in turn
		return nil, fmt.Errorf("%w: no copy of that volume is reachable", ErrUnavailable)
	}
	volume := silentSource{volume: host.ID, epoch: host.Epoch}
	read, source := m.askOwner, silentSource{node: host.Owner}
	switch {
	case host.Owner == "" || host.Holder.Kind == catalog.Repair:
		read, source = m.peek, volume
	case host.Owner == m.env.Node:
		read, source = m.readOwned, volume
	}
	for _, x := range []silentSource{source, volume} {
		if m.silent.has(x) {
			return nil, fmt.Errorf("%w: %s", ErrUnavailable, x)
		}
	}
	ctx, cancel := context.WithTimeout(m.life, readTimeout)
	defer cancel()
	began := time.Now()
	all, err := read(ctx, host, names)
	if err != nil && ctx.Err() != nil {
		m.silent.add(source, began)
		return nil, fmt.Errorf("%w: %s", ErrUnavailable, source)
	}
	if errors.Is(err, ErrUnavailable) && time.Since(began) >= answerTimeout { // the owner has given up, and may still read its other volumes
		m.silent.add(volume, began)
	}
	return all, err
}

// peek reads from a host that has no writer.
func (m *Manager) peek(ctx context.Context, host *catalog.Volume, names []string) (contents, error) {
	r := &shared{manager: m, legs: m.newLegSet(m.State(), host), isPeek: true}
	r.legs.findings.ignored = true
	defer r.close()
	defer context.AfterFunc(ctx, r.legs.close)()
	if err := r.open(ctx, host); err != nil {
		return nil, err
	}
	all, err := r.content.read(names)
	if !m.State().IsLocal() { // this entry changes nothing, and follows all that was committed
		err = errors.Join(err, m.propose(ctx, &catalog.Change{Enroll: true}))
	}
	if now := m.State().Volumes[host.ID]; now == nil || now.Epoch != host.Epoch {
		return nil, fmt.Errorf("%w: that volume has changed meanwhile", ErrUnavailable)
	}
	return all, err
}

// readOwned reads from a host that the catalog gives to this node. It never acquires the host.
func (m *Manager) readOwned(ctx context.Context, host *catalog.Volume, names []string) (contents, error) {
	type result struct {
		all contents
		err error
	}
	done := make(chan result, 1)
	go func() { // neither the volume's lock nor a VM's disk gives up when ctx ends
		o, err := m.awaitOpen(ctx, host)
		if err != nil {
			done <- result{err: err}
			return
		}
		all, err := o.content.read(names)
		o.release()
		done <- result{all, err}
	}()
	select {
	case r := <-done:
		return r.all, r.err
	case <-ctx.Done():
		return nil, ErrUnavailable
	}
}

// awaitOpen shares a volume that this node has open. After a migration or a failover, the catalog gives the node the volume
// before its VM opens it. The caller calls release.
func (m *Manager) awaitOpen(ctx context.Context, v *catalog.Volume) (*owned, error) {
	for {
		unlock := m.lock(v.ID)
		o := m.lookup(v.ID)
		if o != nil && o.content != nil {
			o.users++
			unlock()
			return o, nil
		}
		unlock()
		if !m.State().Volumes[v.ID].OwnedBy(m.env.Node, v.Epoch) || !wait.Sleep(ctx, 20*time.Millisecond) {
			return nil, fmt.Errorf("%w: node %s does not have that volume open", ErrUnavailable, m.env.Node)
		}
	}
}

func (m *Manager) askOwner(ctx context.Context, host *catalog.Volume, names []string) (all contents, err error) {
	conn, err := m.env.Dial(ctx, host.Owner)
	if err == nil {
		err = remote.Ask(ctx, conn, embeddedQuestion{host.ID, host.Epoch, names}, &all)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: node %s has that volume: %v", ErrUnavailable, host.Owner, err)
	}
	return all, nil
}

func (m *Manager) answerEmbedded(peer string, q embeddedQuestion) (contents, error) {
	if m.State().Nodes[peer] == 0 {
		return nil, errors.New("it does not know this node as a member")
	}
	if len(q.Names) > maxBatch || slices.ContainsFunc(q.Names, func(name string) bool { return !isEmbedded(name) }) {
		return nil, errors.New("the question is malformed")
	}
	ctx, cancel := context.WithTimeout(m.life, answerTimeout)
	defer cancel()
	var host *catalog.Volume
	err := m.await(ctx, func(s *catalog.State) (bool, error) { // the peer may be ahead of this node
		host = s.Volumes[q.Host]
		return host == nil || host.Epoch >= q.Epoch, nil
	})
	if err != nil || host == nil || host.Owner != m.env.Node {
		return nil, errors.New("it does not own that volume any more")
	}
	return m.readOwned(ctx, host, q.Names)
}

// read returns the first of some embedded volumes, and as many others as it can. It leaves out those that are gone.
func (c *content) read(names []string) (contents, error) {
	all, size := contents{}, 0
	for i, name := range names {
		content, err := c.readOne(name)
		switch {
		case errors.Is(err, pool.ErrAbsent):
			continue
		case err != nil && i == 0:
			return nil, err
		case err != nil:
			return all, nil
		}
		all[name] = content
		size += len(content)
		if size >= maxEmbeddedSize {
			break
		}
	}
	return all, nil
}

func (c *content) readOne(name string) ([]byte, error) {
	c.reading.Lock()
	defer c.reading.Unlock()
	h, err := c.open(name, reading, func() {})
	if err != nil {
		return nil, err
	}
	defer h.Close()
	return readTrimmed(h)
}

// readTrimmed returns the content of a small disk, without the blocks of zeroes at its end.
func readTrimmed(d block.Disk) ([]byte, error) {
	if size := d.Info().Size; size > maxEmbeddedSize {
		return nil, fmt.Errorf("%w: it has %d bytes, which is too many to embed", catalog.ErrInvalid, size)
	}
	end := uint64(0)
	for at, n := d.NextData(0); n > 0; at, n = d.NextData(at + n) {
		end = at + n
	}
	content := make([]byte, end)
	if end > 0 {
		if err := block.ReadAt(d, content, 0); err != nil {
			return nil, err
		}
	}
	const blockSize = 4096
	used := (len(bytes.TrimRight(content, "\x00")) + blockSize - 1) / blockSize * blockSize
	return content[:min(used, len(content))], nil
}

func writeTrimmed(d block.Disk, content []byte) error {
	if len(content) == 0 {
		return nil
	}
	if err := block.WriteAt(d, content, 0); err != nil {
		return err
	}
	return block.Sync(d)
}
