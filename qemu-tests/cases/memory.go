package cases

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/coder/websocket"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
	"ringo/testkit/tier"
)

// pagingCases are dynamic VMs whose Linux stamps and verifies its pages while the node evicts them at random.
func pagingCases() []qt.Case {
	const vm = `
vms:
  - name: a
    memory: 128M
    memory-min: 64M
    kernel: vmlinuz
    initrd: initramfs
    cmdline: console=ttyS0 quiet panic=-1 cryptomgr.notests ringo.end=stay ringo.test=stamps ringo.stamps=24,24,4
    disks: [{ram: 4M}]
`
	files, script := nodeFiles(), []qt.Step{
		{Expect: "RINGO-CHECK stamps PASS"},
		{Expect: "RINGO-GUEST-DONE failed=0", Send: "\x1d"},
		{Expect: "ringo>", Send: "vm show a\r"},
		{Expect: `evicted, [1-9][\d.]*[KMG] fetched back`},
	}
	swap := []string{"-drive", "if=none,driver=null-co,size=256M,read-zeroes=on,snapshot=on,id=swap", "-device", "nvme,drive=swap,serial=swap"}
	return []qt.Case{
		{
			Name: "linux-paging", About: "a guest's pages are compressed and swapped at random while it uses them", SMP: 3, Memory: "512M",
			Timeout: 10 * time.Minute, Exit: qt.Killed, Soak: true, Append: "evict=random", Files: files, Script: script,
			Config: "node: {swap: {device: nvme0n1}}" + strings.Replace(vm, "    kernel:", "    vcpus: 2\n    kernel:", 1),
			Args:   swap,
		},
		{
			Name: "bochs-linux-paging", About: "a guest's pages are compressed at random on VT-x", Emulator: qt.Bochs, SMP: 1,
			Timeout: 30 * time.Minute, Exit: qt.Killed, Append: "evict=random", Files: files, Script: script,
			Config: "node: {memory-unbacked: 64M}" + strings.Replace(vm, "24,24,4", "8,8,8", 1),
		},
		{
			Name: "linux-balloon", About: "a node that is short inflates a guest's balloon, which gives way to a burst", SMP: 2, Memory: "320M",
			Timeout: 10 * time.Minute, Exit: qt.Killed, Files: files,
			Config: `
node: {swap: {device: nvme0n1}}
vms:
  - name: a
    machine: ringo-2
    memory: 256M
    memory-min: 32M
    kernel: vmlinuz
    initrd: initramfs
    cmdline: console=ttyS0 quiet panic=-1 cryptomgr.notests ringo.end=stay ringo.test=balloon
    disks: [{device: nvme1n1}]
`,
			Script: []qt.Step{{Expect: "MiB are ballooned"}, {Expect: "RINGO-CHECK balloon PASS"}},
			Args:   slices.Concat(swap, []string{"-drive", "if=none,driver=null-co,size=170M,read-zeroes=on,id=data", "-device", "nvme,drive=data,serial=data"}),
		},
		nodesMemory(),
	}
}

// The guests of nodesMemory stamp calmMiB, and in a burst more than the node has together.
const calmMiB, burstMiB = 4, 40

// nodesMemory has three guests on a node whose swap is on a SAN. The first is protected.
func nodesMemory() qt.Case {
	s := nodesCluster(nodeFiles(), nodeDisks())
	s.Name, s.About = "nodes-memory", "three guests in too little RAM burst, lose the swap's paths, are snapshotted and migrate"
	s.Nodes = 2
	s.SAN = false
	s.Arrays = []string{qt.Tgt, qt.Tgt}
	s.Append = "evict=random"
	s.Timeout = time.Duration(tier.Pick(40, 40, 180)) * time.Minute
	s.Memory, s.Config = "320M", s.Config[:strings.Index(s.Config, "san:")]
	address := s.Unlike
	s.Unlike = func(i int, s *qt.Case) {
		address(i, s)
		s.Config = strings.Replace(s.Config, "state: nvme0n1", fmt.Sprintf("state: nvme0n1, swap: {san: array%d/1}", i+1), 1)
	}
	s.Manage = func(ctx context.Context, nodes []*qt.Managed) error {
		r := &memoryRun{ctx: ctx, nodes: nodes, at: map[string]*qt.Managed{}}
		for _, step := range []func() error{r.begin, r.burst, r.cutSwap, r.snapshot, r.migrate, r.finish} {
			if err := step(); err != nil {
				return err
			}
		}
		return nil
	}
	return s
}

var stampers = []string{"a", "b", "c"}

// memoryRun is the course of nodesMemory.
type memoryRun struct {
	ctx   context.Context
	nodes []*qt.Managed
	at    map[string]*qt.Managed
}

func (r *memoryRun) begin() error {
	n := r.nodes[0]
	if err := gather(r.ctx, r.nodes); err != nil {
		return err
	}
	for i, name := range stampers {
		d := guestOn(name, v1.DefinedDisk{Volume: "main/" + name}, fmt.Sprintf("stamps ringo.stamps=%d,%d,0", calmMiB, burstMiB))
		d.Memory = 160 << 20
		d.MemoryMin = 32 << 20
		d.MemoryGroup = "stampers"
		d.NICs[0].Network = "wire"
		var err error
		if name != "b" { // a reverted guest would find its connection gone
			d.Cmdline += fmt.Sprintf(" ringo.net=10.9.0.%d/24,%s", i+2, qt.LANServer)
		}
		if name == "a" {
			d.Disks, d.Cmdline = []v1.DefinedDisk{}, d.Cmdline+" ringo.disk=none"
		} else {
			err = n.Volumes().Create(r.ctx, "main/"+name, 4<<20)
		}
		if err == nil {
			_, err = n.VMs().Create(r.ctx, d)
		}
		if err == nil && name == "a" {
			err = n.VMs().Protect(r.ctx, name, client.Any, v1.Protect{})
		}
		if err == nil {
			_, err = n.VMs().Act(r.ctx, name, client.Any, v1.ActionStart)
		}
		if err == nil {
			r.at[name], err = awaitRunning(r.ctx, r.nodes, name, "")
		}
		if err == nil && r.at[name] != n {
			err = migrateTo(r.ctx, r.at[name], n, name)
		}
		r.at[name] = n
		if err != nil {
			return fmt.Errorf("VM %s: %w", name, err)
		}
	}
	return r.rounds(calmMiB)
}

// lastRound gives the number and the size of a guest's last round.
func (r *memoryRun) lastRound(name string) (round, size int, err error) {
	text, err := r.at[name].FindOutput(r.ctx, name, `(?s).*RINGO-STEP \d+ of \d+ MiB\.`)
	if err == nil {
		_, err = fmt.Sscanf(text[strings.LastIndex(text, "RINGO-STEP"):], "RINGO-STEP %d of %d", &round, &size)
	}
	return round, size, err
}

// rounds waits until each guest has finished another round, of that size.
func (r *memoryRun) rounds(want int) error {
	first := map[string]int{}
	for left := slices.Clone(stampers); len(left) > 0; time.Sleep(2 * time.Second) {
		name := left[0]
		round, size, err := r.lastRound(name)
		if err != nil {
			return err
		}
		if first[name] == 0 {
			first[name] = round
		}
		left = left[1:]
		if round == first[name] || size != want {
			left = append(left, name)
		}
	}
	return nil
}

// order types a line to all guests, and waits for a round of a size.
func (r *memoryRun) order(line string, size int) error {
	for _, name := range stampers {
		c, err := r.at[name].Console(r.ctx, name, 0, false)
		if err != nil {
			return err
		}
		defer c.CloseNow()
		if err := c.Write(r.ctx, websocket.MessageBinary, []byte(line+"\r")); err != nil {
			return err
		}
	}
	return r.rounds(size)
}

func (r *memoryRun) burst() error {
	if err := r.order("burst", burstMiB); err != nil {
		return err
	}
	node, err := r.nodes[0].Node().Get(r.ctx)
	if err != nil {
		return err
	}
	if d := node.Load.Dynamic; d == nil || d.Swapped == 0 || d.Refaulted == 0 {
		return fmt.Errorf("after the burst the node has %+v", d)
	}
	return nil
}

// cutSwap cuts the paths until the node reports it, and that a VM waits.
func (r *memoryRun) cutSwap() error {
	n := r.nodes[0]
	n.CutStorage(true)
	for said := ""; !strings.Contains(said, "node.swap") || !strings.Contains(said, "waiting for memory"); time.Sleep(time.Second) {
		node, err := n.Node().Get(r.ctx)
		if err != nil {
			return fmt.Errorf("without its swap the node has said %q: %w", said, err)
		}
		said = strings.Join(node.Health.Problems, "; ")
	}
	n.CutStorage(false)
	return r.order("calm", calmMiB)
}

func (r *memoryRun) snapshot() error {
	n := r.nodes[0]
	wait := func(t v1.Task, err error) error {
		if err != nil {
			return err
		}
		return n.Wait(r.ctx, t.ID, nil)
	}
	if err := wait(n.Snapshots().Take(r.ctx, "b", v1.NewSnapshot{Name: "paged"})); err != nil {
		return err
	}
	return wait(n.Snapshots().Revert(r.ctx, "b", "paged"))
}

func (r *memoryRun) migrate() (err error) {
	if r.at["c"], err = migrate(r.ctx, r.nodes, r.at["c"], "c"); err != nil {
		return err
	}
	return r.rounds(calmMiB)
}

// finish has the guests verify all that they have ever stamped. The protected one must not have been paused.
func (r *memoryRun) finish() error {
	var log []v1.LogEntry
	if err := r.nodes[0].Do(r.ctx, http.MethodGet, "/v1/log", "", nil, &log); err != nil {
		return err
	}
	if slices.ContainsFunc(log, func(e v1.LogEntry) bool { return strings.Contains(e.Text, "run-until deadline") }) {
		return errors.New("the node has lost its lease")
	}
	for _, name := range stampers {
		if err := r.at[name].FinishGuest(r.ctx, name); err != nil {
			return err
		}
	}
	return nil
}
