package nodesim

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/storage/block"
	"ringo/testkit/tier"
)

// slowFlusher delays the flushes and the FUA writes of a disk.
type slowFlusher struct {
	block.Disk
	flush time.Duration
}

func (d slowFlusher) Submit(queue int, batch []*block.Request) {
	for _, r := range batch {
		if r.Op == block.Flush || r.FUA {
			time.AfterFunc(d.flush, func() { d.Disk.Submit(queue, []*block.Request{r}) })
		} else {
			d.Disk.Submit(queue, []*block.Request{r})
		}
	}
}

// slowDown gives all disks and arrays a flush time. The machines boot again for that.
func (w *world) slowDown(flush time.Duration) {
	for _, m := range w.machines {
		m.cutPower()
		for i := range m.hardware.Host.Disks {
			d := &m.hardware.Host.Disks[i]
			d.Disk = slowFlusher{d.Disk, flush}
		}
	}
	for _, target := range w.targets {
		target.FlushTime = flush
	}
	for _, m := range w.machines {
		m.start()
	}
	time.Sleep(20 * time.Second)
}

// keepLogBusy changes an unrelated VM a few times a second, as the users of a large site do.
func (w *world) keepLogBusy(at *machine) {
	w.must(at, http.MethodPost, "/v1/vms", definition("edited"))
	w.must(at, http.MethodPost, "/v1/vms/edited/protect", v1.Protect{})
	w.cleanup.Go(func() {
		for i := 0; !w.ended.Load(); i++ {
			edit := v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditSet, Key: "notes", Value: fmt.Sprint("n", i)}}}
			_ = w.ask(at, http.MethodPatch, "/v1/vms/edited", edit)
			time.Sleep(170 * time.Millisecond)
		}
	})
}

// cutRepeatedly cuts the pair apart at different instants, and counts how often the wrong side gets the VM.
func (f *ftWorld) cutRepeatedly(rounds int, unplugged string) (wrong int) {
	for round := range rounds {
		time.Sleep(time.Second + time.Duration(round)*37*time.Millisecond)
		sound, other := f.primary, f.secondary
		if unplugged == "primary" {
			sound, other = other, sound
		}
		other.up.Load().uplink.Pull(true)
		heal := f.cutPair(f.secondary)
		time.Sleep(2 * time.Second)
		if f.vm().Owner != sound.name {
			wrong++
		}
		heal()
		other.up.Load().uplink.Pull(false)
		f.setFaultTolerant(false) // ends the pause before the next secondary
		f.setFaultTolerant(true)
		f.awaitSecondary(true)
	}
	return wrong
}

func TestTheRightSideGetsTheVMOnSlowDisks(t *testing.T) {
	tier.Long(t)
	const rounds = 8
	for _, flush := range []time.Duration{5 * time.Millisecond, 50 * time.Millisecond} {
		for _, unplugged := range []string{"secondary", "primary"} {
			t.Run(fmt.Sprint(flush, "/unplugged-", unplugged), func(t *testing.T) {
				scenario(t, ftLayouts[0], func(t *testing.T, w *world) {
					w.slowDown(flush)
					f := w.pairBesideLeader(1)
					w.keepLogBusy(w.leader())
					assert.Zero(t, f.cutRepeatedly(rounds, unplugged), "cuts of %d after which the wrong side has the VM", rounds)
				})
			})
		}
	}
}

// pairWithAWholeLUN is pairBesideLeader for a VM that also reads a LUN. It may not write to one.
func (w *world) pairWithAWholeLUN() *ftWorld {
	f := &ftWorld{changer: &changer{world: w}, observer: w.newObserver()}
	w.must(w.leader(), http.MethodPost, "/v1/cluster/drain", v1.Drain{HAOnly: true})
	require.NoError(w.t, w.leader().pool().CreateWith(ledgerVM, ledgerSectors*blockSize, 1))
	time.Sleep(time.Second)
	d := definition(ledgerVM, onPool(ledgerVM), v1.DefinedDisk{SAN: "raw/1", ReadOnly: true})
	d.Memory, d.Kernel, d.NICs = 8*mib, ledgerVM, []v1.DefinedNIC{{Network: "lan", MAC: ledgerMAC.String()}}
	w.protect(d)
	f.awaitAnswers()
	f.setFaultTolerant(true)
	f.awaitSecondary(true)
	w.awaitAgreement()
	return f
}

func TestASecondaryWithoutAPathToTheLUNIsUnfit(t *testing.T) {
	tier.Long(t)
	scenario(t, ftLayouts[0], func(t *testing.T, w *world) {
		w.slowDown(5 * time.Millisecond)
		f := w.pairWithAWholeLUN()
		for fabric := range 2 {
			defer w.all("a path to the LUN is lost", w.cutBothWays(f.secondary.address, portal(fabric, 0)))()
		}
		time.Sleep(time.Minute)
		assert.Equal(t, v1.FTUnprotected, f.described().FaultTolerance.State)

		f.reboots.Store(true)
		boot := f.latest().Boot
		f.primary.up.Load().uplink.Pull(true) // a switch restarts
		heal := f.cutPair(f.secondary)
		time.Sleep(time.Second)
		heal()
		f.primary.up.Load().uplink.Pull(false)
		assert.Equal(t, f.primary.name, f.vm().Owner)
		time.Sleep(90 * time.Second)
		require.Equal(t, boot, f.latest().Boot, "the guest has lost its memory")
	})
}

// cutManyPairs adds fault-tolerant VMs to the pair's two nodes, cuts these apart, and pulls one's uplink. It counts the
// VMs that end on that one.
func (f *ftWorld) cutManyPairs(count int) (wrong int) {
	leader := f.leader()
	record := leader.up.Load().member.VM
	for i := range count {
		d := definition(fmt.Sprint("pair", i))
		d.NICs = []v1.DefinedNIC{{Network: "lan"}}
		f.protect(d)
		edit := v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditSet, Key: "fault-tolerant", Value: "true"}}}
		f.insist(leader, http.MethodPatch, "/v1/vms/"+d.Name, edit)
	}
	for i := range count {
		name := fmt.Sprint("pair", i)
		f.await(name+" is protected", func() bool { return record(name).Protected() })
	}
	time.Sleep(5 * time.Second)
	f.primary.up.Load().uplink.Pull(true)
	defer f.cutPair(f.secondary)()
	time.Sleep(5 * time.Second)
	for i := range count {
		if record(fmt.Sprint("pair", i)).Owner != f.secondary.name {
			wrong++
		}
	}
	return wrong
}

func TestTheSideWithAnUplinkGetsManyVMsWhileTheLogIsBusy(t *testing.T) {
	tier.Long(t)
	const count = 40
	for _, flush := range []time.Duration{5 * time.Millisecond, 20 * time.Millisecond, 50 * time.Millisecond} {
		t.Run(fmt.Sprint(flush), func(t *testing.T) {
			l := ftLayouts[0]
			l.memory = 32 << 30
			scenario(t, l, func(t *testing.T, w *world) {
				w.slowDown(flush)
				f := w.pairBesideLeader(1)
				w.keepLogBusy(w.leader())
				assert.Zero(t, f.cutManyPairs(count), "VMs of %d that are on the node without an uplink", count)
			})
		})
	}
}
