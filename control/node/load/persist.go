package load

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"ringo/api/v1"
	"ringo/internal/locked"
	"ringo/internal/panics"
	"ringo/internal/release"
)

// storedFormat is the first byte of the histories in the cache of node.state, where they survive a restart. A
// node writes it until its upgrade to 0.5 is final, and packedFormat afterwards. A cache in an unknown format is ignored.
//
// The week's history follows, and then optionally the two-hour history. Each is a historyHead followed by its
// tracks. A track is a trackHead, the VM's selector, the UUID of a VM without an ID, and the rings of samples. The node's own track has no
// name.
const storedFormat = 1

type historyHead struct {
	Until           int64 // in Unix milliseconds
	Samples, Tracks uint32
}

type trackHead struct {
	First, Last uint32
	Name, UUID  uint8 // the lengths of the name and the UUID
	Dynamic     bool
}

// closeTimeout is how long a shutdown waits for the histories to be saved.
const closeTimeout = 5 * time.Second

// Close stores the histories.
func (m *Meter) Close() {
	saved := make(chan struct{})
	panics.Go(func() {
		defer close(saved)
		m.save(false)
	})
	select {
	case <-saved:
	case <-time.After(closeTimeout):
	}
}

// save stores as much of the histories as fits. Periodic saves leave the two hours out, which reduces wear on the disk.
func (m *Meter) save(periodic bool) {
	disk := m.node.Config.Store().Disk()
	if disk == nil || m.Latest().Time.IsZero() { // Run has not restored the histories yet, so saving would erase them
		return
	}
	m.saving.Lock()
	defer m.saving.Unlock()
	var data []byte
	var whole bool
	packs := m.node.Level() >= release.Level05
	locked.Do(&m.mu, func() {
		if packs {
			data, whole = m.pack(disk.CacheCapacity(), !periodic)
			return
		}
		data, whole = m.week.encode([]byte{storedFormat}, disk.CacheCapacity())
		if !periodic {
			data, _ = m.history.encode(data, disk.CacheCapacity())
		}
	})
	err := disk.WriteCache(data)
	switch {
	case m.warned:
	case err != nil:
		m.node.Log.Warnf("the plots will not outlast a restart: %v", err)
	case !whole:
		m.node.Log.Infof("node.state has no room for the plots of all VMs; some will not outlast a restart")
	}
	m.warned = err != nil || !whole
}

// restore loads the histories that save stored. The time since then is filled with samples of zero load.
func (m *Meter) restore(now time.Time) {
	disk := m.node.Config.Store().Disk()
	if disk == nil {
		return
	}
	m.load(disk.ReadCache(), now)
}

func (m *Meter) load(cache []byte, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := bytes.NewReader(cache)
	switch format, _ := r.ReadByte(); format {
	case packedFormat:
		m.unpack(r, now)
	case storedFormat:
		m.week.decode(r, now, weekStep)
		m.history.decode(r, now, historyInterval)
	}
}

// encode appends the history to data, with as many tracks as fit within limit bytes. whole reports whether all of
// them fit.
func (h *history) encode(data []byte, limit int) (_ []byte, whole bool) {
	head, start := historyHead{Until: h.until.UnixMilli(), Samples: uint32(h.samples)}, len(data)
	if start+binary.Size(head) > limit {
		return data, false
	}
	data, whole = append(data, make([]byte, binary.Size(head))...), true
	for _, name := range append([]string{""}, slices.Sorted(maps.Keys(h.vms))...) {
		t := h.trackOf(name)
		if t == nil {
			break
		}
		if isOwn(name) { // an earlier release would show it as a VM
			continue
		}
		longer := t.encode(data, name)
		if whole = len(longer) <= limit; !whole {
			break
		}
		data = longer
		head.Tracks++
	}
	_, _ = binary.Encode(data[start:], binary.LittleEndian, head) // its space was reserved above
	return data, whole
}

func (t *track) encode(data []byte, name string) []byte {
	var uuid string
	if t.owner != nil {
		uuid = t.owner.uuid
	}
	data, _ = binary.Append(data, binary.LittleEndian, trackHead{uint32(t.first), uint32(t.last), uint8(len(name)), uint8(len(uuid)), t.dynamic != nil})
	data = append(append(data, name...), uuid...)
	t.eachGauge(func(g *gauge) { data = binary.LittleEndian.AppendUint16(data, uint16(*g)) })
	return data
}

func (t *track) eachGauge(f func(*gauge)) {
	for i := range historySize {
		for j := range t.values[i] {
			f(&t.values[i][j])
		}
		for j := 0; t.dynamic != nil && j < len(t.dynamic[i]); j++ {
			f(&t.dynamic[i][j])
		}
	}
}

// decode reads a stored history into h, which must be empty. It then adds a zero sample for each step between the
// stored time and now.
func (h *history) decode(r *bytes.Reader, now time.Time, step time.Duration) {
	var head historyHead
	if binary.Read(r, binary.LittleEndian, &head) != nil {
		return
	}
	vms := map[string]*track{}
	for range head.Tracks {
		var x trackHead
		if binary.Read(r, binary.LittleEndian, &x) != nil {
			return
		}
		t, names := &track{first: int(x.First), last: int(x.Last)}, make([]byte, int(x.Name)+int(x.UUID))
		_, _ = r.Read(names) // the cache has a checksum
		if x.UUID > 0 {
			t.owner = &identity{uuid: string(names[x.Name:])}
		}
		if x.Dynamic {
			t.dynamic = new([historySize]dynamicPoint)
		}
		t.eachGauge(func(g *gauge) {
			low, _ := r.ReadByte()
			high, _ := r.ReadByte()
			*g = gauge(low) | gauge(high)<<8
		})
		vms[string(names[:x.Name])] = t
	}
	h.resume(head, vms, now, step)
}

// resume takes over stored tracks, among which the node's has no name.
func (h *history) resume(head historyHead, vms map[string]*track, now time.Time, step time.Duration) {
	until := time.UnixMilli(head.Until)
	gap := int(now.Sub(until) / step)
	if vms[""] == nil || gap >= historySize {
		return
	}
	h.node = vms[""]
	h.vms = vms
	h.samples = int(head.Samples)
	h.until = until
	delete(vms, "")
	for i := range gap {
		h.add(v1.Loads{Time: until.Add(time.Duration(i+1) * step)})
	}
}
