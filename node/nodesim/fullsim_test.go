package nodesim

import (
	"bytes"
	"encoding/binary"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/node/health"
	"ringo/node/vm"
	"ringo/storage/block"
	"ringo/storage/iscsi/memtarget"
	"ringo/storage/medium/mediumtest"
	"ringo/storage/nfs/memserver"
	"ringo/testkit/tier"
)

const (
	ledgerSize = ledgerSectors * blockSize
	// roomTime is how long a guest may take to go on when there is room again.
	roomTime = 15 * time.Second
)

// shortage is a way in which the guest's disk comes to lack space.
type shortage struct {
	name   string
	layout layout
	pool   string // that has the disk; empty for a whole LUN
	disk   v1.DefinedDisk
	begin  func(*fullWorld) (makeRoom func())
}

var shortages = []shortage{
	{"snapshot in a plain pool", layout{kind: oneArray}, "main", v1.DefinedDisk{Volume: "main/" + ledgerVM}, (*fullWorld).fillSnapshot},
	{"snapshot in a cluster pool", layout{kind: oneArray, lunSize: 40 * mib}, poolName, onPool(ledgerVM), (*fullWorld).fillSnapshot},
	{"snapshot in a mirror", layout{kind: twoArrays, lunSize: 40 * mib}, poolName, onPool(ledgerVM), (*fullWorld).fillSnapshot},
	{"share under a pool", layout{kind: oneArray, nas: true}, poolName, onPool(ledgerVM), (*fullWorld).fillShare},
	{"thin LUN under a pool", layout{kind: oneArray}, poolName, onPool(ledgerVM), fillArrays(firstPoolArray)},
	{"thin LUNs under a mirror", layout{kind: twoArrays}, poolName, onPool(ledgerVM), fillArrays(firstPoolArray, firstPoolArray+1)},
	{"thin LUN", layout{kind: oneArray}, "", v1.DefinedDisk{SAN: "raw/1"}, fillArrays(0)},
	{"qcow2 on a thin LUN", layout{kind: oneArray}, "", v1.DefinedDisk{SAN: "image/1", Format: "qcow2"}, fillArrays(1)},
}

// fullWorld has a guest that drives a real device, and counts each error that it gets as a failure of the test.
type fullWorld struct {
	*world
	*observer
	shortage
	home *machine // of the VM
}

// TestGuestWaitsForSpace runs each shortage with every action on the waiting VM.
func TestGuestWaitsForSpace(t *testing.T) {
	withEachShortage(t, func(f *fullWorld) { f.endure(false, f.pause, f.migrate) })
}

func TestWaitingVMCanBeStopped(t *testing.T) {
	tier.Long(t)
	withEachShortage(t, func(f *fullWorld) { f.endure(true) })
}

func withEachShortage(t *testing.T, test func(*fullWorld)) {
	medium := mediumtest.Disk(t)
	for _, s := range shortages {
		t.Run(s.name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			synctest.Test(t, func(t *testing.T) {
				w := newRoom(t, 1, medium)
				defer w.end()
				test(w.newFullWorld(s))
			})
		})
	}
}

// runOutOfSpace lets the disk lack space, with random actions meanwhile.
func runOutOfSpace(w *world, seed uint64) {
	defer w.end()
	f := w.newFullWorld(shortages[seed%uint64(len(shortages))])
	var actions []func()
	for range w.rand.IntN(4) {
		actions = append(actions, pick(w, []func(){f.pause, f.migrate, func() { time.Sleep(w.between(0, 5*time.Minute)) }}))
	}
	f.endure(w.rand.IntN(3) == 0, actions...)
}

func (w *world) newFullWorld(s shortage) *fullWorld {
	s.layout.nodes, s.layout.lan = 3, true
	w.build(s.layout)
	f := &fullWorld{world: w, observer: w.newObserver(), shortage: s, home: w.machines[0]}
	if s.pool != "" {
		w.must(f.home, http.MethodPost, "/v1/volumes", v1.NewVolume{Name: s.disk.Volume, Size: 64 * mib})
	}
	d := definition(ledgerVM, s.disk)
	d.Memory, d.Kernel, d.NICs = 8*mib, ledgerVM, []v1.DefinedNIC{{Network: "lan", MAC: ledgerMAC.String()}}
	w.must(f.home, http.MethodPost, "/v1/vms", d)
	w.must(f.home, http.MethodPost, ledgerPath+"/start", nil)
	f.mustLog()
	return f
}

func (f *fullWorld) vm() *vm.VM {
	v, err := f.home.up.Load().node.VMs.Find(ledgerVM)
	require.NoError(f.t, err)
	return v
}

// mustLog waits for two writes of the guest, of which one may have been held.
func (f *fullWorld) mustLog() {
	f.setPace(slowPace)
	end := time.Now().Add(roomTime)
	for range 2 {
		for writes := f.latest().Writes; f.latest().Writes == writes; time.Sleep(slowPace) {
			require.True(f.t, time.Now().Before(end), "the guest does not write: %s", f.vm().Waiting())
		}
	}
}

// endure runs actions while the guest waits, and perhaps stops the VM. It then makes room, and checks that no write is
// lost.
func (f *fullWorld) endure(stops bool, actions ...func()) {
	makeRoom := f.begin(f)
	f.setPace(fastPace)
	for end := time.Now().Add(time.Minute); f.vm().Waiting() == ""; time.Sleep(slowPace) {
		require.True(f.t, time.Now().Before(end), "the guest never needs space")
	}
	f.setPace(0) // each request takes a sector of the disk
	f.mustWait()
	for _, act := range actions {
		act()
		f.mustWait()
	}
	if stops {
		f.within(5*time.Second, "stop", func() { f.must(f.home, http.MethodPost, ledgerPath+"/stop", nil) })
		require.Empty(f.t, f.vm().Waiting())
	}
	makeRoom()
	if stops {
		f.reboots.Store(true)
		f.must(f.home, http.MethodPost, ledgerPath+"/start", nil)
	}
	f.mustLog()
	require.Empty(f.t, f.vm().Waiting())

	f.setPace(0)
	time.Sleep(time.Second)
	disk := f.vm().Backends().Disk(0)
	content := make([]byte, min(ledgerSize, disk.Info().Size))
	require.NoError(f.t, block.ReadAt(disk, content, 0))
	f.audit(content, f.latest().Request)
}

// mustWait checks that the guest waits without a break, and that the VM and the alerts say so.
func (f *fullWorld) mustWait() {
	time.Sleep(10 * time.Second)
	writes := f.latest().Writes
	for range 30 {
		time.Sleep(time.Second)
		require.Regexp(f.t, "^waits for its disk .*no space is left", f.vm().Waiting())
	}
	require.Equal(f.t, writes, f.latest().Writes)
	details, err := f.home.api.VMs().Details(f.t.Context(), ledgerVM)
	require.NoError(f.t, err)
	require.Zero(f.t, details.Disks[0].Failed)
	require.NotZero(f.t, details.Disks[0].Retried)

	kind, text := health.DiskWait, "the VM ledger waits for its disk"
	if f.pool != "" {
		kind, text = health.PoolFull, "the VM ledger waits for space in the pool "+f.pool
	}
	problems := f.home.up.Load().node.Problems()
	require.True(f.t, slices.ContainsFunc(problems, func(p health.Problem) bool { return p.Kind == kind && strings.HasPrefix(p.Text, text) }), "%v", problems)
}

func (f *fullWorld) pause() {
	f.must(f.home, http.MethodPost, ledgerPath+"/pause", nil)
	time.Sleep(f.between(0, time.Minute))
	f.must(f.home, http.MethodPost, ledgerPath+"/resume", nil)
}

// migrate must succeed in a full pool. If the storage below is full, the source may be unable to store the metadata
// that the destination needs, or to make the copies equal after a failed write. It then keeps the VM.
func (f *fullWorld) migrate() {
	if f.pool == "main" { // the destination would have room
		return
	}
	to := f.another(f.home)
	err := f.askPatiently(f.home, http.MethodPost, ledgerPath+"/move", v1.Move{To: to.name})
	if err != nil && f.shortage.layout.lunSize == 0 {
		require.Regexp(f.t, "no space is left|a write has failed", err.Error())
		return
	}
	require.NoError(f.t, err)
	f.home = to
}

// fillSnapshot takes a snapshot, and then overwrites it behind the ledger until the pool is full. Deleting the
// snapshot makes room.
func (f *fullWorld) fillSnapshot() func() {
	f.setPace(0)
	time.Sleep(time.Second)
	const shared = 3 * mib
	disk, data := f.vm().Backends().Disk(0), bytes.Repeat([]byte{1}, 64<<10)
	require.NoError(f.t, block.WriteAt(disk, bytes.Repeat([]byte{2}, shared), ledgerSize))
	f.must(f.home, http.MethodPost, ledgerPath+"/snapshots", v1.NewSnapshot{Name: "old", DisksOnly: true})
	var err error
	for at := uint64(ledgerSize); err == nil; at += uint64(len(data)) {
		err = block.WriteAt(disk, data, at)
	}
	require.ErrorIs(f.t, err, block.ErrNoSpace)
	return func() { f.must(f.home, http.MethodDelete, ledgerPath+"/snapshots/old", nil) }
}

// fillShare leaves the NAS no space, as other users' files do.
func (f *fullWorld) fillShare() func() {
	f.nas.Set(func(o *memserver.Options) { o.Capacity = 1 })
	return func() { f.nas.Set(func(o *memserver.Options) { o.Capacity = 0 }) }
}

// fillArrays leaves some arrays no space for their thin LUNs.
func fillArrays(arrays ...int) func(*fullWorld) func() {
	return func(f *fullWorld) func() {
		for _, n := range arrays {
			f.thinLUNs[n].exhausted.Store(true)
		}
		return func() {
			for _, n := range arrays {
				f.thinLUNs[n].exhausted.Store(false)
			}
		}
	}
}

// thinLUN knows which pages of a LUN were written, and so have their space.
type thinLUN struct {
	exhausted atomic.Bool
	mapped    sync.Map
}

// override refuses a write that needs space while there is none, with the sense that SBC gives a thin LUN.
func (l *thinLUN) override(_ int, cdb []byte) *memtarget.Status {
	const write16, checkCondition, dataProtect, spaceAllocationFailed = 0x8A, 2, 7, 0x2707
	const sectorsPerPage = 8
	if cdb[0] != write16 {
		return nil
	}
	first, sectors := binary.BigEndian.Uint64(cdb[2:]), uint64(binary.BigEndian.Uint32(cdb[10:]))
	for page := first / sectorsPerPage; page*sectorsPerPage < first+sectors; page++ {
		if _, mapped := l.mapped.Load(page); mapped {
			continue
		}
		if l.exhausted.Load() {
			return &memtarget.Status{Status: checkCondition, Key: dataProtect, Code: spaceAllocationFailed}
		}
		l.mapped.Store(page, true)
	}
	return nil
}
