package nodesim

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"net/http"
	"sync"
	"time"

	v1 "ringo/api/v1"
	bootlayout "ringo/boot/layout"
	"ringo/devices/ahci/ahcitest"
	"ringo/hv"
	"ringo/storage/share"
)

const (
	sharedISO = "nas/install.iso"
	isoBlocks = 4096
	cdBlock   = 2048
)

// isoShare is a share in memory whose every file is an ISO image with numbered blocks.
type isoShare struct{ share.FS }

type isoFile struct{}

func (isoShare) Open(context.Context, string) (share.File, error)           { return isoFile{}, nil }
func (isoShare) ReadDir(context.Context, string, int) ([]share.Info, error) { return nil, nil }
func (isoShare) Space(context.Context) (uint64, uint64, error)              { return mib, mib, nil }
func (isoFile) Info() share.Info                                            { return share.Info{Size: isoBlocks * cdBlock, Regular: true} }
func (isoFile) Close()                                                      {}

func (isoFile) ReadAt(_ context.Context, p []byte, at int64) (int, error) {
	time.Sleep(2 * latency)
	for i := 0; i < len(p); i += cdBlock {
		copy(p[i:], isoBlock(uint32((int(at)+i)/cdBlock)))
	}
	return len(p), nil
}

func isoBlock(n uint32) []byte { return binary.BigEndian.AppendUint32([]byte("\x00CD001"), n) }

// cdGuest reads its CD. All of its state is in the VM, so that a read in flight outlasts migrations and reverts.
// It fails on wrong data, on a read error, and if the medium goes away under it.
type cdGuest struct {
	*guest
	reads int
}

// Where a cdGuest keeps the command list, its state and the data.
const cdPort, cdState, cdBuffer = 4 * mib, 5 * mib, 6 * mib

func (g *cdGuest) step(i instance) {
	space, _, mmio := i.vm.Machine().(*hv.VM).Buses()
	if mmio == nil {
		return
	}
	p := ahcitest.Port{Memory: space, MMIO: mmio, Config: uint64(bootlayout.Q35ECAMBase) + bootlayout.LPCSlot<<15 + 2<<12, Base: cdPort}
	state := p.Get(cdState, 6)
	issued, hasRead, n := state[0] == 1, state[1], binary.BigEndian.Uint32(state[2:])
	switch {
	case !issued:
		p.SetMaster(true)
	case p.Reg(ahcitest.PxIS) == 0:
		return
	case p.Outstanding() == 0:
		if want := isoBlock(n); !bytes.Equal(p.Get(cdBuffer, len(want)), want) {
			g.w.failf("%s on %s has read wrong data from block %d", g.name, i.on.name, n)
		}
		g.reads, hasRead, n = g.reads+1, 1, (n+37+uint32(g.reads%5/4*1500))%isoBlocks
	default:
		const mediumError = 3
		if sense := p.Reg(ahcitest.PxTFD) >> 12 & 15; sense == mediumError || hasRead == 1 {
			g.w.failf("%s on %s fails to read block %d, with sense key %d", g.name, i.on.name, n, sense)
		}
	}
	p.Put(cdState, binary.BigEndian.AppendUint32([]byte{1, hasRead}, n))
	p.Start()
	p.Issue(0, ahcitest.Packet(append(binary.BigEndian.AppendUint32([]byte{0x28, 0}, n), 0, 0, 1), ahcitest.Region{At: cdBuffer, Size: cdBlock}))
}

func (g *cdGuest) start() (stop func()) {
	ctx, cancel := context.WithCancel(g.w.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(writeEvery / 3) {
			for _, i := range g.running() {
				g.step(i)
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// shareAdmin acts on an HA VM with a CD on a NAS.
type shareAdmin struct {
	*poolAdmin
	guest *cdGuest
}

// runWithShare mixes outages of the NAS with other faults, and with the actions that open or close its CD.
func runWithShare(w *world) {
	defer w.end()
	w.isos.Files = isoShare{}
	w.build(w.randomLayout())
	w.must(w.machines[0], http.MethodPut, "/v1/shares/nas", v1.Share{URL: "smb://ann@nas/isos", Secret: "hush"})
	w.protect(v1.Definition{Name: movingVM, Machine: "ringo-3", Memory: 8 * mib, Kernel: "talk", CDROMs: []v1.DefinedCDROM{{Share: sharedISO}}})
	a := &shareAdmin{&poolAdmin{admin: &admin{world: w}}, &cdGuest{guest: &guest{w: w, name: movingVM}}}
	defer a.guest.start()()
	a.mustRead()
	for range steps {
		if w.rand.IntN(3) > 0 {
			w.inject(a.outage, nil, pick(w, []time.Duration{w.faultTime(), w.between(time.Minute, 3*time.Minute)}))
			time.Sleep(w.between(0, 3*time.Second))
		}
		concerned := a.act()
		time.Sleep(w.between(0, pick(w, []time.Duration{40 * time.Millisecond, 6 * time.Second})))
		if w.rand.IntN(4) == 0 {
			w.randomPoolFault(pick(w, concerned))
		}
		time.Sleep(w.between(0, 20*time.Second))
	}
	w.inTurn(a.recover, a.mustRead, a.outlastHang, a.recover, a.mustRead)
}

// outage has the NAS hang, be off, or refuse its clients as it does while it starts.
func (a *shareAdmin) outage(*machine) func() {
	err := pick(a.world, []error{nil, nil, share.ErrUnreachable, share.ErrRefused})
	a.logf("the NAS fails: %v", err)
	if err == nil {
		a.isos.Hang()
	}
	a.isos.Fail(err)
	return func() {
		a.logf("the NAS is back")
		a.isos.Resume()
	}
}

func (a *shareAdmin) act() []*machine {
	a.count++
	at, through, path := a.place(a.guest.guest), pick(a.world, a.machines), "/v1/vms/"+movingVM
	to, name := a.another(at).name, fmt.Sprint("n", a.count)
	both := func(first, second string, body any) func() {
		return func() {
			_ = a.ask(through, http.MethodPost, path+first, body)
			_ = a.ask(through, http.MethodPost, path+second, nil)
		}
	}
	move := func() { _ = a.ask(at, http.MethodPost, path+"/move", v1.Move{To: to}) }
	a.background(pick(a.world, []func(){
		move, move, both("/stop", "/start", nil), both("/pause", "/resume", nil), both("/snapshots", "/snapshots/"+name+"/revert", v1.NewSnapshot{Name: name}),
	}))
	return []*machine{at, through}
}

// mustRead fails unless the guest reads again.
func (a *shareAdmin) mustRead() {
	g, first := a.guest, a.machines[0]
	for end, before := time.Now().Add(recoveryTime), g.reads; g.reads < before+10; time.Sleep(5 * time.Second) {
		if time.Now().After(end) {
			a.failf("%s has not read its CD for %v", g.name, recoveryTime)
			return
		}
		if len(g.running()) == 0 {
			_ = a.ask(first, http.MethodPost, "/v1/vms/"+g.name+"/start", nil)
			_ = a.ask(first, http.MethodPost, "/v1/vms/"+g.name+"/resume", nil)
		}
	}
}

// outlastHang demands that a hung NAS keeps the VM neither from a migration nor from its failover.
func (a *shareAdmin) outlastHang() {
	a.isos.Hang()
	defer a.isos.Resume()
	time.Sleep(10 * time.Second)
	at := a.place(a.guest.guest)
	to := a.another(at)
	if err := a.ask(at, http.MethodPost, "/v1/vms/"+movingVM+"/move", v1.Move{To: to.name}); err != nil {
		a.failf("a hung NAS blocks a migration: %v", err)
	}
	to.cutPower()
	defer to.start()
	time.Sleep(failoverTime + 5*time.Second)
	if len(a.guest.running()) == 0 {
		a.failf("a hung NAS blocks a failover")
	}
}
