package clusterpool

import (
	"maps"
	"reflect"
	"slices"
	"sync"

	"ringo/internal/wait"
	"ringo/storage/catalog"
)

// volumeWatches tell the open volumes about the changes of the catalog that concern them. A cluster changes its catalog
// all the time, and each open volume has several goroutines that follow it.
type volumeWatches struct {
	mu      sync.Mutex
	signals map[catalog.ID]*volumeSignal
}

type volumeSignal struct {
	wait.Signal
	watches int
}

// watchVolume returns a channel that fires after a change of a volume's record, of a pool, or of anything of a LUN but its
// free slabs. The caller reads the catalog afterwards, and calls stop in the end.
func (m *Manager) watchVolume(id catalog.ID) (changed <-chan struct{}, stop func()) {
	w := &m.watches
	w.mu.Lock()
	defer w.mu.Unlock()
	signal := w.signals[id]
	if signal == nil {
		signal = new(volumeSignal)
		w.signals[id] = signal
	}
	signal.watches++
	watch := signal.Watch()
	return watch.C, func() {
		watch.Close()
		w.mu.Lock()
		defer w.mu.Unlock()
		signal.watches--
		if signal.watches == 0 {
			delete(w.signals, id)
		}
	}
}

// fireWatches follows the catalog until the manager is closed.
func (m *Manager) fireWatches() {
	last := catalog.New()
	for {
		now, newer := m.env.Log.State()
		m.watches.fire(last, now)
		if !maps.Equal(last.LUNs, now.LUNs) {
			m.noteShortage(now)
		}
		last = now
		select {
		case <-newer:
		case <-m.life.Done():
			return
		}
	}
}

// noteShortage tells the open volumes when a domain of any pool gets short of space. Until then they need not look.
func (m *Manager) noteShortage(s *catalog.State) {
	isShort := false
	for pool := range s.Pools {
		isShort = isShort || slices.ContainsFunc(s.Domains(pool), isShortDomain)
	}
	if was := m.isShort.Swap(isShort); isShort && !was {
		m.shortage.Notify()
	}
}

// fire relies on the rule that a record is replaced when it changes.
func (w *volumeWatches) fire(last, now *catalog.State) {
	all := !maps.Equal(last.Pools, now.Pools) || !maps.EqualFunc(last.LUNs, now.LUNs, equalButForSlabs)
	w.mu.Lock()
	defer w.mu.Unlock()
	for id, signal := range w.signals {
		// A volume may have come and gone between the two states.
		if v := now.Volumes[id]; all || v == nil || v != last.Volumes[id] {
			signal.Notify()
		}
	}
}

func equalButForSlabs(a, b *catalog.LUN) bool {
	if a == b {
		return true
	}
	x, y := *a, *b
	x.Free, y.Free = nil, nil
	return reflect.DeepEqual(x, y)
}
