package alert

import (
	"bytes"
	"compress/flate"
	"context"
	"encoding/json"
	"io"
	"strconv"
	"sync"
	"time"

	"ringo/control/replicated"
	"ringo/internal/locked"
)

// The sizes of packed ledgers, beyond which old events are dropped. The tables' room is shared with secrets.
const (
	clusterLedgerBytes = 24 << 10
	singleLedgerBytes  = 16 << 10
	memberLedgerBytes  = 2 << 10
	maxUnpacked        = 8 << 20
)

// deliveryTime is how long a full queue takes to reach a working receiver, with a change of the sender.
const deliveryTime = 5 * time.Minute

// clusterLedger and nodeLedger return the table keys of ledgers. The key of a cursor is its ledger's key, a slash,
// and the receiver's name.
func clusterLedger(id uint64) string { return "cluster:" + strconv.FormatUint(id, 16) }
func nodeLedger(node string) string  { return "node:" + node }

// cursor marks what a receiver has got of a ledger.
type cursor struct {
	Seq int64 `json:"seq"`
	// New means that the receiver still needs the alerts that were open at Seq. It already has the ones whose own
	// Seq is at most Open.
	New  bool  `json:"new,omitempty"`
	Open int64 `json:"open,omitempty"`
	// Withheld has the IDs of the alerts that were unconfirmed, ended or acknowledged when the receiver was new. It
	// gets such an alert once that is none of these, and otherwise never hears of it.
	Withheld []string `json:"withheld,omitempty"`
}

// store keeps ledgers and cursors in a table. What the table has no room for stays in memory, so that alerts
// are still sent once. Any goroutine may use it.
type store struct {
	table replicated.Table

	mu      sync.Mutex
	unsaved map[string]overlay
	decoded map[string]decoded
}

// overlay is a value that holds until another node changes the table's.
type overlay struct{ over, value []byte }

type decoded struct {
	packed []byte
	*ledger
}

func newStore(t replicated.Table) *store {
	return &store{table: t, unsaved: map[string]overlay{}, decoded: map[string]decoded{}}
}

// get returns a value from the table, or the unsaved value that replaces it. The caller holds s.mu.
func (s *store) get(name string) []byte {
	value, _ := s.table.Get(name)
	if o, ok := s.unsaved[name]; ok && bytes.Equal(o.over, value) {
		return o.value
	}
	delete(s.unsaved, name)
	return value
}

// set waits until the nodes that answer have the value.
func (s *store) set(ctx context.Context, name string, value []byte) {
	over, _ := s.table.Get(name)
	_, err := s.table.Set(ctx, name, value)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.unsaved, name)
	if err != nil {
		s.unsaved[name] = overlay{over, value}
	}
}

// ledger returns an empty one, and false, if there is none that can be read.
func (s *store) ledger(name string) (*ledger, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	packed := s.get(name)
	if d, ok := s.decoded[name]; ok && bytes.Equal(d.packed, packed) {
		return d.ledger, true
	}
	delete(s.decoded, name)
	l := new(ledger)
	if packed == nil || json.NewDecoder(io.LimitReader(flate.NewReader(bytes.NewReader(packed)), maxUnpacked)).Decode(l) != nil {
		return new(ledger), false
	}
	s.decoded[name] = decoded{packed, l}
	return l, true
}

// setLedger stores a ledger, compressed. It first drops old events until the result fits in most bytes. It never
// drops events after the Seq fresh, or events so recent that a working receiver may not have them yet.
func (s *store) setLedger(ctx context.Context, name string, l *ledger, most int, fresh int64) {
	fresh = min(fresh, time.Now().Add(-deliveryTime).UnixMilli())
	var packed bytes.Buffer
	w, _ := flate.NewWriter(nil, flate.DefaultCompression) // the level is valid
	for {
		packed.Reset()
		w.Reset(&packed)
		_ = json.NewEncoder(w).Encode(l) // neither can fail
		_ = w.Close()
		old := 0
		for old < len(l.Events) && l.Events[old].Seq <= fresh {
			old++
		}
		if packed.Len() <= most || old == 0 {
			break
		}
		l.keep(len(l.Events) - (old+3)/4)
	}
	s.set(ctx, name, packed.Bytes())
}

func (s *store) cursor(ledger, receiver string) (c cursor, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ok = json.Unmarshal(s.get(ledger+"/"+receiver), &c) == nil
	return c, ok
}

func (s *store) setCursor(ctx context.Context, ledger, receiver string, c cursor) {
	text, _ := json.Marshal(c) // it cannot fail
	s.set(ctx, ledger+"/"+receiver, text)
}

// prune deletes the entries that are not wanted.
func (s *store) prune(wanted func(name string) bool) {
	for name := range s.table.All() {
		if !wanted(name) {
			s.table.DeleteLater(name)
			locked.Do(&s.mu, func() { delete(s.decoded, name) })
		}
	}
}
