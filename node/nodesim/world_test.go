package nodesim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/control/backup/target/targettest"
	"ringo/internal/vmid"
	vswitch "ringo/network/switch"
	"ringo/storage/iscsi/memtarget"
	"ringo/storage/nfs/memserver"
	"ringo/storage/qcow2"
	"ringo/storage/ram"
	"ringo/storage/share/sharetest"
	"ringo/testkit/deterministic"
)

// The VMs: three that are protected, on a raw LUN, on a qcow2 image on a LUN, and without a disk,
// which only its lease keeps from running twice; and one that is a node's own, on a volume.
const (
	disklessVM = "diskless"
	rawVM      = "raw"
	imageVM    = "image"
	ownVM      = "own"
)

// settings is ringo.yaml with the node's name left out. Each LUN is on a target of its own.
const settings = `
node: {name: %s, state: sdb}
pools: [{name: main, device: sda}]
san:
  - {name: raw, portals: [10.1.0.1, 10.2.0.1], target: "iqn.2026-01.org.example:0"}
  - {name: image, portals: [10.1.0.2, 10.2.0.2], target: "iqn.2026-01.org.example:1"}
  - {name: quorum, portals: [10.1.0.3, 10.2.0.3], target: "iqn.2026-01.org.example:2"}
  - {name: spare, portals: [10.1.0.4, 10.2.0.4], target: "iqn.2026-01.org.example:3"}
vms:
  - {name: "idle-%[1]s", memory: 2M, kernel: talk, autostart: false} # puts the kernel into the bundle
`

// bundled are the VMs of the first node's bundle.
const bundled = `  - {name: raw, memory: 2M, kernel: talk, disks: [{san: raw/1}, {ram: 64K}]}
  - {name: diskless, memory: 2M, kernel: talk}`

// world is a cluster with its arrays, its administrator and its guests.
type world struct {
	t      *testing.T
	rand   *rand.Rand // of the goroutine that runs the seed
	start  time.Time
	net    *network
	lan    *vswitch.Switch // the physical switch of the guests' network; nil in most worlds
	keys   *keys.Folder
	admin  client.Config
	medium []byte // the disk that machines boot from

	layout   layout // of the cluster pool, if the world has one
	machines []*machine
	witness  *witnessPC // nil in most worlds
	targets  []*memtarget.Target
	thinLUNs []*thinLUN        // by target
	nas      *memserver.Server // nil in most worlds
	isos     sharetest.Server  // the NAS of CDs
	target   backupTarget
	guests   []*guest
	image    *guest // in a world with a cluster pool, the one on a mirrored volume
	own      *guest
	ids      map[string]vmid.ID // of the model VMs, also of deleted ones

	recoveryKey string // of an encrypted pool
	// restartsLive says that the machines can, and that the guests trust their unflushed writes.
	restartsLive bool

	work    sync.WaitGroup // faults and actions that are under way
	cleanup sync.WaitGroup // what ends when the world does
	ended   atomic.Bool
	failed  atomic.Bool

	mu    sync.Mutex
	trace []string
}

// newRoom makes a world that has only its administrator.
func newRoom(t *testing.T, seed uint64, medium []byte) *world {
	return newRoomWithKeys(t, seed, medium, "keys")
}

func newRoomWithKeys(t *testing.T, seed uint64, medium []byte, folder string) *world {
	w := &world{t: t, rand: rand.New(rand.NewPCG(seed, 1)), start: time.Now(), net: newNetwork(), medium: medium}
	w.ids = map[string]vmid.ID{}
	w.target.bucket = targettest.NewMemory()
	var err error
	w.keys, err = keys.Create(folder)
	require.NoError(t, err)
	_, err = w.keys.AddUser("admin", v1.RoleAdminister)
	require.NoError(t, err)
	require.NoError(t, w.keys.WriteUser("admin", w.keys.Path))
	w.admin, err = client.Keys(w.keys.Path)
	require.NoError(t, err)
	w.admin.Dial = client.DialWith(w.net.PowerOn("10.0.0.100", latency).Dial)
	return w
}

// newWorld makes a world whose VMs have whole LUNs.
func newWorld(t *testing.T, seed uint64, medium []byte) *world {
	w := newRoom(t, seed, medium)
	w.addArrays(w.rand.IntN(2) == 0)
	stateless := w.rand.IntN(8) == 0
	for i := range pick(w, []int{2, 2, 3, 3, 4, 5}) {
		config := settings
		if i == 0 {
			config += bundled
			if stateless {
				config = strings.Replace(config, ", state: sdb", "", 1)
			}
		}
		w.machines = append(w.machines, w.newMachine(i, config))
	}
	w.logf("%d nodes; the first without node.state: %v", len(w.machines), stateless)
	return w
}

// addArrays starts the targets, each with two portals. They answer at once.
func (w *world) addArrays(persistent bool) {
	w.logf("the arrays keep reservations through a restart: %v", persistent)
	for i, size := range []int{2 * mib, 4 * mib, 4096, 4096} {
		data := make([]byte, size)
		if i == 1 {
			require.NoError(w.t, qcow2.Create(ram.NewBytes(data, false), qcow2.New{Size: slots * slotSize, ClusterBits: 9}))
		}
		w.addArray(&memtarget.Target{Unit: memtarget.NewUnitOf(data), WithoutAPTPL: !persistent}, "")
	}
}

func (w *world) addArray(target *memtarget.Target, site string) {
	thin := new(thinLUN)
	target.Override = thin.override
	w.thinLUNs = append(w.thinLUNs, thin)
	i := len(w.targets)
	target.Name, target.Unit.Serial = fmt.Sprint("iqn.2026-01.org.example:", i), fmt.Sprint("memory-", i)
	for fabric := range 2 {
		w.net.place(portal(fabric, i), site)
		target.Serve(w.net.PowerOn(portal(fabric, i).String(), 0).Listen(3260))
	}
	w.targets = append(w.targets, target)
}

func portal(fabric, target int) netip.Addr {
	return netip.AddrFrom4([4]byte{10, byte(1 + fabric), 0, byte(1 + target)})
}

// must is ask for a request that cannot fail.
func (w *world) must(m *machine, method, path string, body any) {
	require.NoError(w.t, w.ask(m, method, path, body))
}

// makeCluster boots the machines and joins them, as an administrator does.
func (w *world) makeCluster() {
	first := w.machines[0]
	for _, m := range w.machines {
		m.start()
	}
	w.must(first, http.MethodPost, "/v1/cluster", v1.NewCluster{Name: "office"})
	for _, m := range w.machines[1:] {
		w.must(m, http.MethodPost, "/v1/cluster/join", v1.JoinCluster{Member: first.address.String()})
	}
	if w.witness != nil {
		w.witness.join()
	} else if len(w.machines) == 2 {
		w.must(first, http.MethodPut, "/v1/cluster/tie-break", v1.TieBreak{Unit: "quorum/1"})
	}
}

func definition(name string, disks ...v1.DefinedDisk) v1.Definition {
	return v1.Definition{Name: name, Memory: 2 * mib, Kernel: "talk", Autostart: true, Disks: disks}
}

// guestMemory is the second disk of a protected VM.
var guestMemory = v1.DefinedDisk{RAM: 64 << 10}

// install makes the cluster and starts the VMs.
func (w *world) install() {
	first, last := w.machines[0], w.machines[len(w.machines)-1]
	w.makeCluster()
	w.must(last, http.MethodPost, "/v1/vms", definition(imageVM, v1.DefinedDisk{SAN: "image/1", Format: "qcow2"}, guestMemory))
	w.must(last, http.MethodPost, "/v1/vms/image/protect", v1.Protect{})
	for _, name := range []string{rawVM, disklessVM} {
		_ = w.ask(first, http.MethodPost, "/v1/vms/"+name+"/protect", v1.Protect{}) // refused without node.state
		w.must(first, http.MethodPost, "/v1/vms/"+name+"/start", nil)
		w.newGuest(name)
	}
	w.image = w.newGuest(imageVM)
	w.guests[0].disk, w.image.disk = v1.DefinedDisk{SAN: "raw/1"}, v1.DefinedDisk{SAN: "image/1", Format: "qcow2"}
	w.defineOwn()
	w.must(last, http.MethodPost, "/v1/vms/image/start", nil)
	w.must(last, http.MethodPost, "/v1/vms/own/start", nil)
	w.runGuests()
	time.Sleep(8 * time.Second)
}

// defineOwn gives the last machine a VM of its own, which is the last guest.
func (w *world) defineOwn() {
	last := w.machines[len(w.machines)-1]
	w.must(last, http.MethodPost, "/v1/volumes", v1.NewVolume{Name: "main/own", Size: slots * slotSize})
	w.must(last, http.MethodPost, "/v1/vms", definition(ownVM, v1.DefinedDisk{Volume: "main/own"}))
	w.own = w.newGuest(ownVM)
}

// runGuests lets the guests write until the world ends.
func (w *world) runGuests() {
	w.cleanup.Go(func() {
		for time.Sleep(writeEvery); !w.ended.Load(); time.Sleep(writeEvery) {
			for _, g := range w.guests {
				g.tick()
			}
		}
	})
}

// askTime is how long the administrator waits for a request and its task.
const askTime = 40 * time.Second

// ask sends a request to a node, and waits for the task that it may begin.
func (w *world) ask(m *machine, method, path string, body any) error {
	return w.askWithin(askTime, m, method, path, body)
}

// askPatiently is ask for a request that is repeated if it fails. A task that has begun gets the time to end,
// since the repetition of one that succeeded would be refused.
func (w *world) askPatiently(m *machine, method, path string, body any) error {
	return w.askWithin(recoveryTime, m, method, path, body)
}

func (w *world) askWithin(taskTime time.Duration, m *machine, method, path string, body any) error {
	whole, cancel := context.WithTimeout(context.Background(), taskTime)
	defer cancel()
	ctx, cancel := context.WithTimeout(whole, askTime)
	defer cancel()
	w.logf("%s is asked: %s %s %.40s", m.name, method, path, fmt.Sprintf("%+v", body))
	var task v1.Task
	err := m.api.Do(ctx, method, path, client.Any, body, &task)
	if err == nil && !task.Started.IsZero() { // a VM has an ID too
		err = m.api.Wait(whole, task.ID, nil)
	}
	if err != nil {
		w.logf("%s fails: %v", m.name, err)
	}
	return err
}

// background runs a fault or an action beside the others.
func (w *world) background(f func()) {
	if !w.ended.Load() {
		w.work.Go(f)
	}
}

// end turns everything off.
func (w *world) end() {
	w.work.Wait()
	w.ended.Store(true)
	if deterministic.Active() || w.t.Failed() {
		fmt.Println(strings.Join(w.history(), "\n"))
	}
	if w.witness != nil {
		w.witness.stop()
	}
	for _, m := range w.machines {
		m.cutPower()
		m.api.Close()
	}
	w.net.Close()
	for _, target := range w.targets {
		target.Close()
	}
	if w.nas != nil {
		w.nas.Close()
	}
	w.cleanup.Wait()
	time.Sleep(10 * time.Minute) // every timeout that is left runs out
}

func (w *world) stamp(at time.Time, text string) string {
	return fmt.Sprintf("%9.4f %s", at.Sub(w.start).Seconds(), text)
}

func (w *world) logf(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.trace = append(w.trace, w.stamp(time.Now(), "== "+fmt.Sprintf(format, args...)))
}

// failf reports the first promise that is broken.
func (w *world) failf(format string, args ...any) {
	if !w.failed.Swap(true) {
		w.logf("BROKEN: "+format, args...)
		w.t.Errorf(format, args...)
	}
}

// history is what was done and what the nodes have logged, by time.
func (w *world) history() []string {
	w.mu.Lock()
	lines := slices.Clone(w.trace)
	w.mu.Unlock()
	for _, m := range w.machines {
		for _, log := range m.oldLogs {
			lines = append(lines, log()...)
		}
		for i, b := range m.boots {
			for _, e := range b.node.Log.Since(0) {
				if !b.off.IsZero() && e.Time.After(b.off) {
					break
				}
				lines = append(lines, w.stamp(e.Time, fmt.Sprintf("%s#%d %v %s", m.name, i+1, e.Level, e.Text)))
			}
		}
	}
	slices.SortStableFunc(lines, func(a, b string) int { return strings.Compare(a[:9], b[:9]) })
	return lines
}

func pick[T any](w *world, all []T) T { return all[w.rand.IntN(len(all))] }

// another picks a machine other than the given one.
func (w *world) another(m *machine) *machine {
	return pick(w, slices.DeleteFunc(slices.Clone(w.machines), func(o *machine) bool { return o == m }))
}

// between returns a random time.
func (w *world) between(least, most time.Duration) time.Duration {
	return least + time.Duration(w.rand.Int64N(int64(most-least)))
}
