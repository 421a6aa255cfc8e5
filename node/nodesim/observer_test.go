package nodesim

import (
	"bytes"
	"encoding/binary"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/network/ether"
	"ringo/network/nettest"
	vswitch "ringo/network/switch"
	nodenet "ringo/node/network"
	"ringo/node/nodetest"
)

const (
	ledgerVM = "ledger"
	// ledgerSectors is the size of its volume, which has a sector for each request.
	ledgerSectors = 16 << 10
	// The mean time between requests: around a fault, and otherwise.
	fastPace, slowPace = 5 * latency, 200 * latency
)

var ledgerMAC, observerMAC = ether.MAC{2, 0, 0, 0, 1, 1}, ether.MAC{2, 0, 0, 0, 1, 2}

func (w *world) addLAN() {
	var err error
	w.lan, err = vswitch.New(vswitch.Config{})
	require.NoError(w.t, err)
	for _, m := range w.machines {
		m.config += "networks: [{name: lan, uplinks: [eth0]}]\n"
		m.hardware.Files = []bundle.File{{Name: ledgerVM, Data: nodetest.Kernel(w.t, ledgerVM)}}
	}
}

// connectLAN gives the next boot a NIC. Only a power cut takes that, so a deposed primary can still be heard.
func (m *machine) connectLAN() *nodetest.Patch {
	port, err := m.w.lan.Add(vswitch.PortConfig{})
	require.NoError(m.w.t, err)
	link := &nodetest.Patch{Link: lastingPort{port}, MTU: 1500}
	m.hardware.Host.NICs = []nodenet.NIC{{Name: "eth0", MAC: ether.MAC{2, 0, 0, 0, 2, m.name[0]}, Link: link}}
	return link
}

// lastingPort keeps its learned addresses, as a switch does that is further away.
type lastingPort struct{ ether.Link }

func (lastingPort) Close() error { return nil }

// observer is a client of the guest ledger. All answers and all sectors of a boot must be of one history.
type observer struct {
	w       *world
	pace    atomic.Int64 // a time.Duration; 0 pauses it
	reboots atomic.Bool  // the guest may start anew

	mu       sync.Mutex
	boot     uint32
	hashes   map[position]uint32
	answers  map[uint32]nodetest.LedgerRecord // by request
	newest   uint32
	answered time.Time
	silence  time.Duration
}

type position struct{ boot, count uint32 }

func (w *world) newObserver() *observer {
	o := &observer{w: w, hashes: map[position]uint32{}, answers: map[uint32]nodetest.LedgerRecord{}}
	port, err := w.lan.Add(vswitch.PortConfig{MAC: observerMAC})
	require.NoError(w.t, err)
	port.Connect(o)
	o.setPace(slowPace)
	random := rand.New(rand.NewPCG(w.rand.Uint64(), 0))
	w.cleanup.Go(func() {
		for request := uint32(0); !w.ended.Load(); time.Sleep(time.Duration(random.Int64N(int64(2 * fastPace)))) {
			if pace := o.pace.Load(); pace == 0 || random.Int64N(pace) >= int64(fastPace) {
				continue
			}
			request++
			payload := binary.LittleEndian.AppendUint32(nil, request)
			payload = append(payload, make([]byte, 42)...)
			if request < ledgerSectors && random.IntN(4) == 0 {
				payload[4] = 1
			}
			port.Send([]ether.Frame{nettest.Frame(nettest.Ethernet(ledgerMAC, observerMAC, nodetest.LedgerType, payload))})
		}
	})
	return o
}

func (o *observer) setPace(d time.Duration) { o.pace.Store(int64(d)) }

func (o *observer) Features() ether.Features { return nettest.All }

func (o *observer) Send(batch []ether.Frame) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, f := range batch {
		if data := slices.Concat(f.Pieces...); binary.BigEndian.Uint16(data[12:]) == nodetest.LedgerType {
			o.receive(o.check("an answer", data[14:]))
		}
	}
	return len(batch)
}

// receive allows duplicates and late answers, as any network has them.
func (o *observer) receive(r nodetest.LedgerRecord) {
	if r.Boot > o.boot {
		o.w.logf("the guest has booted")
		if o.boot != 0 && !o.reboots.Load() {
			o.w.failf("the guest has lost its memory")
		}
		o.boot = r.Boot
	}
	if r.Boot < o.boot && r.Request >= o.boot {
		o.w.failf("two boots of the guest answer requests")
	}
	if _, duplicate := o.answers[r.Request]; !duplicate {
		o.answers[r.Request], o.newest = r, max(o.newest, r.Request)
		o.silence, o.answered = max(o.silence, time.Since(o.answered)), time.Now()
	}
}

// check decodes a record, and compares it with all that has left the guest. A guest that was rolled back
// behind any of that counts again with other hashes.
func (o *observer) check(what string, data []byte) (r nodetest.LedgerRecord) {
	if _, err := binary.Decode(data, binary.LittleEndian, &r); err != nil || r.Errors != 0 {
		o.w.failf("%s: the guest has found %d stale pages, stale sectors or disk errors; %v", what, r.Errors, err)
	}
	kept := uint32(len(r.Hashes))
	for n := r.Count; n > 0 && r.Count-n < kept; n-- {
		at, hash := position{r.Boot, n}, r.Hashes[n%kept]
		if seen, ok := o.hashes[at]; ok && seen != hash {
			o.w.failf("%s, of request %d: the history has forked at count %d", what, r.Request, n)
		}
		o.hashes[at] = hash
	}
	return r
}

func (o *observer) answerCount() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.answers)
}

// longestSilence returns the longest time without a new answer since the last call.
func (o *observer) longestSilence() time.Duration {
	o.mu.Lock()
	defer o.mu.Unlock()
	longest := max(o.silence, time.Since(o.answered))
	o.silence, o.answered = 0, time.Now()
	return longest
}

// audit checks a copy of the volume, which must have every write that the answers up to a request tell of.
func (o *observer) audit(volume []byte, upTo uint32) {
	o.mu.Lock()
	defer o.mu.Unlock()
	writes := map[position]bool{}
	for sector := range slices.Chunk(volume[blockSize:], blockSize) {
		if !bytes.Equal(sector, make([]byte, blockSize)) {
			r := o.check("a sector", sector)
			writes[position{r.Boot, r.Writes}] = true
		}
	}
	var last nodetest.LedgerRecord
	for _, request := range slices.Sorted(maps.Keys(o.answers)) {
		r := o.answers[request]
		if r.Boot != last.Boot {
			last = nodetest.LedgerRecord{}
		}
		if r.Count <= last.Count || r.TSC < last.TSC {
			o.w.failf("request %d: count %d and TSC %d follow %d and %d", request, r.Count, r.TSC, last.Count, last.TSC)
		}
		for n := last.Writes + 1; n <= r.Writes && request <= upTo; n++ {
			if !writes[position{r.Boot, n}] {
				o.w.failf("the volume lacks write %d, which was flushed before the answer to request %d", n, request)
			}
		}
		last = r
	}
}

// latest returns the answer to the newest request.
func (o *observer) latest() nodetest.LedgerRecord {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.answers[o.newest]
}
