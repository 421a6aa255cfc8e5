package nodesim

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	bootlayout "ringo/boot/layout"
	"ringo/devices/tpm/tpmtest"
	"ringo/hv"
	"ringo/machine/nvram"
	"ringo/node/nodetest"
)

// nvramGuest counts in its TPM and in its UEFI flash, and fails if either falls behind what was acknowledged.
type nvramGuest struct {
	*guest
	tpm, flash int
}

func (g *nvramGuest) step(i instance) {
	machine := i.vm.Machine().(*hv.VM)
	content, _ := i.vm.NVRAM().Get()
	r, err := nvram.Decode(content)
	_, _, mmio := machine.Buses()
	if err != nil || mmio == nil || !i.runs() {
		return
	}
	if n, _ := strconv.Atoi(tpmtest.Written(r.TPM)); n < g.tpm || g.flash > 0 && r.Variables[g.flash] != 0x3F {
		g.w.failf("%s on %s has lost TPM write %d (it has %d) or variable %d", g.name, i.on.name, g.tpm, n, g.flash)
	}
	for _, cycle := range []byte{0x10, 0x3F, 0xFF} {
		mmio.Write(uint64(bootlayout.FlashBase)+uint64(g.flash+1), []byte{cycle})
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if machine.NVRAM().AwaitCommit(ctx) != nil || !i.runs() {
		return
	}
	if i.vm.NVRAM().Problem() == nil {
		g.flash++
	}
	d := nodetest.TPM(g.w.t, i.boot.node, g.name)
	for d.Send(tpmtest.Message(tpmtest.Write, fmt.Sprint(g.tpm+1))); i.runs(); time.Sleep(5 * time.Millisecond) {
		if !d.Busy() {
			g.tpm++
			return
		}
	}
}

// start runs the guest wherever its VM runs, until stop is called.
func (g *nvramGuest) start() (stop func()) {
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

// nvramAdmin acts on a VM whose guest is an nvramGuest.
type nvramAdmin struct {
	*poolAdmin
	guest *nvramGuest
}

// runWithNVRAM mixes faults with the actions that move a VM or its NVRAM. They begin shortly before its
// first move to a volume.
func runWithNVRAM(w *world, seed uint64) {
	defer w.end()
	l := w.randomLayout()
	l.unlock = encryptionOf(seed)
	w.build(l)
	require.NoError(w.t, w.machines[0].pool().Create("desk", mib))
	w.protect(desk(movingVM))
	a := &nvramAdmin{&poolAdmin{admin: &admin{world: w}}, &nvramGuest{guest: &guest{w: w, name: movingVM}}}
	time.Sleep(w.between(105*time.Second, 125*time.Second))
	defer a.guest.start()()
	for range steps {
		concerned := a.act()
		time.Sleep(w.between(0, pick(w, []time.Duration{40 * time.Millisecond, 2 * nvramReview})))
		for w.rand.IntN(3) == 0 {
			w.randomPoolFault(pick(w, concerned))
		}
		time.Sleep(w.between(0, 6*time.Second))
	}
	w.inTurn(a.recover, a.mustProceed, a.awaitWhole)
	if b := w.machines[0].up.Load(); b != nil && len(b.member.UnclaimedNVRAM(poolName)) > 0 {
		w.failf("an NVRAM volume belongs to no VM")
	}
}

// nvramReview is how often the leader checks where NVRAM belongs.
const nvramReview = 2 * time.Second

func (a *nvramAdmin) act() []*machine {
	a.count++
	at, through, path := a.place(a.guest.guest), pick(a.world, a.machines), "/v1/vms/"+movingVM
	to, name := a.another(at).name, fmt.Sprint("n", a.count)
	a.background(pick(a.world, []func(){
		func() { _ = a.ask(at, http.MethodPost, path+"/move", v1.Move{To: to}) },
		func() { _ = a.moveDisk(at, poolName+"/"+name) },
		func() {
			_ = a.ask(through, http.MethodPost, path+"/stop", nil)
			_ = a.ask(through, http.MethodPost, path+"/snapshots", v1.NewSnapshot{Name: name})
			_ = a.ask(through, http.MethodDelete, path+"/snapshots/"+name, nil)
			_ = a.ask(through, http.MethodPost, path+"/start", nil)
		},
	}))
	return []*machine{at, through}
}

// mustProceed fails unless the guest's writes are acknowledged again.
func (a *nvramAdmin) mustProceed() {
	g, first := a.guest, a.machines[0]
	tpm, flash := g.tpm, g.flash
	for end := time.Now().Add(recoveryTime); g.tpm == tpm || g.flash == flash; time.Sleep(5 * time.Second) {
		if time.Now().After(end) {
			a.failf("%s has not stored its TPM and its variables for %v", g.name, recoveryTime)
			return
		}
		if !first.up.Load().member.VM(g.name).On {
			_ = a.ask(first, http.MethodPost, "/v1/vms/"+g.name+"/start", nil)
		}
	}
}
