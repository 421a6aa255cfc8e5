package nodesim

import (
	"bytes"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/cluster/core/state"
	definitions "ringo/config/settings"
	"ringo/control/backup/repository"
	"ringo/hv/ft"
	"ringo/storage/catalog"
	"ringo/testkit/nodeseeds"
)

const (
	ledgerPath = "/v1/vms/" + ledgerVM
	ledgerJob  = "/v1/backup-jobs/ledger"
)

// ftLayouts are three nodes, and two with a witness, on an array and on their own disks.
var ftLayouts = []layout{
	{kind: oneArray, nodes: 3, lan: true, memory: 2 * backupMemory, latency: arrayTime},
	{kind: oneArray, nodes: 2, lan: true, memory: 2 * backupMemory, latency: arrayTime, witness: true},
	{kind: ownDisks, nodes: 3, lan: true, memory: 2 * backupMemory},
	{kind: ownDisks, nodes: 2, lan: true, memory: 2 * backupMemory, witness: true},
}

// ftWorld has a fault-tolerant VM, whose guest drives real devices. It may run twice, unless the observer notices.
type ftWorld struct {
	*changer
	*observer
	primary, secondary *machine // when they were last awaited
	backupKey          string
}

// ftSteps each lead a protected VM to a random instant of a step. They return whether it has a secondary
// throughout, and so must survive any one fault.
var ftSteps = []func(*ftWorld) (redundant bool){
	(*ftWorld).inCheckpoint, (*ftWorld).inPreCopy, (*ftWorld).inTakeover, (*ftWorld).inProtectAgain, (*ftWorld).inDrain, (*ftWorld).inBackup,
}

// faults hit either node of the pair.
func (f *ftWorld) faults() []fault {
	return []fault{f.powerLoss, f.cutToPeer, f.cutPair, f.isolation, f.blackout, f.quorumLoss, f.resetPair, f.hungLog}
}

// runFaultTolerant injects the fault that a plot's number stands for. Then the primary loses its power, which
// shows that the protection was restored.
func runFaultTolerant(w *world, plot int) {
	defer w.end()
	w.build(ftLayouts[plot/nodeseeds.FaultTolerantPlots%len(ftLayouts)])
	f := w.newFTWorld(pick(w, w.machines))
	faults := f.faults()
	require.Equal(w.t, nodeseeds.FaultTolerantPlots, len(ftSteps)*len(faults)*2)
	f.setPace(fastPace)
	f.reboots.Store(!ftSteps[plot%len(ftSteps)](f))
	plot /= len(ftSteps)
	f.inject(faults[plot/2%len(faults)], []*machine{f.primary, f.secondary}[plot%2], f.faultTime()/2)
	time.Sleep(2 * ft.DefaultTimeout)
	f.setPace(slowPace)
	f.recover()
	f.reboots.Store(false)
	f.losePrimary()
	f.auditVolume()
}

// newFTWorld starts the VM on a machine, and makes it fault-tolerant while it runs.
func (w *world) newFTWorld(on *machine) *ftWorld {
	f := &ftWorld{changer: &changer{world: w}, observer: w.newObserver()}
	require.NoError(w.t, w.machines[0].pool().CreateWith(ledgerVM, ledgerSectors*blockSize, w.layout.copies()))
	d := definition(ledgerVM, onPool(ledgerVM))
	d.Memory, d.Kernel, d.NICs = 8*mib, ledgerVM, []v1.DefinedNIC{{Network: "lan", MAC: ledgerMAC.String()}}
	w.protect(d)
	f.awaitAnswers()
	if at := f.machine(f.vm().Owner); at != on {
		w.must(at, http.MethodPost, ledgerPath+"/move", v1.Move{To: on.name})
	}
	f.setFaultTolerant(true)
	f.awaitSecondary(true)
	w.awaitAgreement()
	return f
}

func (f *ftWorld) setFaultTolerant(on bool) {
	f.insist(f.machines[0], http.MethodPatch, ledgerPath, v1.VMPatch{Edits: []v1.Edit{{Op: definitions.OpSet, Key: "fault-tolerant", Value: strconv.FormatBool(on)}}})
}

// vm returns the VM's record of the newest epoch that a node knows.
func (f *ftWorld) vm() *state.VM {
	newest := &state.VM{}
	for _, m := range f.current() {
		if v := m.up.Load().member.VM(ledgerVM); v != nil && v.Epoch > newest.Epoch {
			newest = v
		}
	}
	return newest
}

// await ends the test unless a condition comes to hold.
func (f *ftWorld) await(what string, holds func() bool) {
	for end := time.Now().Add(recoveryTime); !holds(); time.Sleep(latency) {
		if time.Now().After(end) {
			f.failf("never: %s; %+v", what, f.vm())
		}
		if f.failed.Load() {
			f.t.FailNow()
		}
	}
}

func (f *ftWorld) awaitAnswers() {
	goal := f.answerCount() + 8
	f.await("the guest answers", func() bool { return f.answerCount() >= goal })
}

// awaitSecondary waits until there is just one, which is protected if that is asked for.
func (f *ftWorld) awaitSecondary(protected bool) {
	f.await("the VM has a secondary", func() bool {
		v := f.vm()
		if len(v.Secondaries) != 1 || protected && !v.Protected() {
			return false
		}
		f.primary, f.secondary = f.machine(v.Owner), f.machine(v.Secondaries[0].Node)
		return true
	})
	f.logf("the primary is on %s, the secondary on %s", f.primary.name, f.secondary.name)
}

// inCheckpoint also ends in releases: at the fast pace, one of the two is nearly always under way.
func (f *ftWorld) inCheckpoint() bool {
	time.Sleep(f.between(50*latency, 100*latency))
	return true
}

func (f *ftWorld) inPreCopy() bool {
	f.setPace(slowPace)
	f.setFaultTolerant(false)
	f.awaitAnswers()
	f.setFaultTolerant(true)
	return f.inSeeding()
}

func (f *ftWorld) inSeeding() bool {
	f.awaitSecondary(false)
	f.setPace(fastPace)
	time.Sleep(f.between(0, 25*latency))
	return false
}

func (f *ftWorld) inTakeover() bool {
	f.inCheckpoint()
	f.inject(pick(f.world, []fault{f.powerLoss, f.isolation}), f.primary, f.between(time.Second, 5*time.Second))
	time.Sleep(ft.DefaultTimeout + f.between(-5*latency, 25*latency))
	return false
}

func (f *ftWorld) inProtectAgain() bool {
	f.losePrimary()
	f.primary.start()
	return f.inSeeding()
}

func (f *ftWorld) inDrain() bool {
	m, before := pick(f.world, []*machine{f.primary, f.primary, f.secondary}), f.vm().Secondaries
	f.background(func() { _ = f.ask(m, http.MethodPost, "/v1/cluster/drain", v1.Drain{HAOnly: true}) })
	soon(func() bool { return !slices.Equal(before, f.vm().Secondaries) })
	time.Sleep(f.between(0, 50*latency))
	return len(f.machines) > 2
}

func (f *ftWorld) inBackup() bool {
	m := f.primary
	f.defineBackup()
	f.background(func() { _ = f.ask(m, http.MethodPost, ledgerJob+"/runs", v1.BackupRun{VMs: []string{ledgerVM}}) })
	time.Sleep(f.between(0, 400*latency))
	return true
}

func (f *ftWorld) defineBackup() {
	f.backupKey, _ = repository.NewKey()
	f.must(f.primary, http.MethodPut, "/v1/secrets/s3", v1.NewSecret{Value: "user:password"})
	f.must(f.primary, http.MethodPut, "/v1/secrets/recovery-key", v1.NewSecret{Value: f.backupKey})
	f.must(f.primary, http.MethodPut, "/v1/backup-targets/offsite", v1.BackupTarget{URL: "s3://s3.example.com/bucket", Secret: "s3"})
	f.must(f.primary, http.MethodPut, ledgerJob, v1.BackupJob{Target: "offsite", Every: "24h", KeepLast: 2, VMs: []string{ledgerVM}})
}

func (f *ftWorld) peer(m *machine) *machine {
	if m == f.primary {
		return f.secondary
	}
	return f.primary
}

func (f *ftWorld) cutToPeer(m *machine) func() {
	return f.all(m.name+" is not heard by its peer", []func(){f.net.Cut(m.address.String(), f.peer(m).address.String())})
}

func (f *ftWorld) cutPair(m *machine) func() {
	return f.all("the pair is cut apart", f.cutBothWays(m.address, f.peer(m).address))
}

// quorumLoss leaves each voter alone. The machine's peer is back first.
func (f *ftWorld) quorumLoss(m *machine) func() {
	first, second := f.isolation(f.peer(m)), f.isolation(m)
	return func() {
		first()
		time.Sleep(2 * time.Second)
		second()
	}
}

func (f *ftWorld) resetPair(m *machine) func() {
	f.logf("the connections of the pair are reset")
	for _, from := range []*machine{m, f.peer(m)} {
		f.net.Reset(from.address.String(), netip.AddrPortFrom(f.peer(from).address, apiPort).String())
	}
	return func() {}
}

// recover waits for the end of the faults, and until the VM is protected and its volume has all copies.
func (f *ftWorld) recover() {
	f.work.Wait()
	f.await("the cluster is whole", (&admin{world: f.world}).settled)
	for _, m := range f.machines {
		_ = f.ask(m, http.MethodPost, "/v1/cluster/resume", nil) // it may not have been drained
	}
	f.await("the volume has all copies", func() bool { return f.machines[0].volume(ledgerVM).Count(catalog.Current) == f.layout.copies() })
	f.awaitAnswers()
	f.awaitSecondary(true)
}

// losePrimary cuts its power under load, and returns for how long the guest was silent.
func (f *ftWorld) losePrimary() time.Duration {
	f.setPace(fastPace)
	defer f.setPace(slowPace)
	f.inCheckpoint()
	f.longestSilence()
	f.primary.cutPower()
	f.awaitAnswers()
	written := f.latest().Writes
	f.await("the guest writes", func() bool { return f.latest().Writes > written })
	return f.longestSilence()
}

// auditVolume stops the VM, and compares its volume with the answers.
func (f *ftWorld) auditVolume() {
	f.awaitAnswers()
	f.setPace(0)
	m := f.machine(f.vm().Owner)
	f.insist(m, http.MethodPost, ledgerPath+"/stop", nil)
	time.Sleep(2 * time.Second)
	var volume bytes.Buffer
	require.NoError(f.t, m.api.Download(f.t.Context(), onPool(ledgerVM).Volume, &volume, nil))
	f.audit(volume.Bytes(), f.latest().Request)
}
