package hv

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/boot/layout"
	"ringo/x86/asm"
)

// stormTime is how long each guest of TestStorm is bothered.
const stormTime = 3 * time.Second

// TestStorm does to a VM all that can be done to it, by several goroutines at
// once and in no order, while timers, keys and the guest itself are at work.
// Nothing may fail but for the state that the VM is in, and nothing may be left.
// It is worth most under the race detector (make race).
func TestStorm(t *testing.T) {
	for name, guest := range map[string]func(*asm.Asm){
		"busy": busy, "resets": resetsItself, "ends": powersOff, "crashes": func(a *asm.Asm) { a.Ud2() },
	} {
		t.Run(name, func(t *testing.T) { storm(t, guest, uint64(len(name))) })
	}
}

func storm(t *testing.T, guest func(*asm.Asm), seed uint64) {
	t.Logf("seed %d", seed)
	var v *testVM
	v = newTestVM(t, func(c *Config) {
		c.VCPUs = 2
		c.OnStop = func(vm *VM, _ Reason) { v.allowed(t, "start after its end", vm.Start()) }
	}, guest)
	ops := stormOps(v.VM)
	done := map[string]*atomic.Int32{}
	for _, op := range ops {
		done[op.name] = new(atomic.Int32)
	}
	end := time.Now().Add(stormTime)
	var wg sync.WaitGroup
	for n := range uint64(6) {
		wg.Go(func() {
			r := rand.New(rand.NewPCG(seed, n))
			for time.Now().Before(end) {
				op := ops[r.IntN(len(ops))]
				err := op.do(r)
				v.allowed(t, op.name, err)
				if err == nil {
					done[op.name].Add(1)
				}
				time.Sleep(time.Duration(r.IntN(8000)) * time.Microsecond)
			}
		})
	}
	wg.Wait()
	for name, n := range done {
		t.Logf("%-7s %d", name, n.Load())
	}
	require.Positive(t, done["start"].Load())
	require.Positive(t, done["stop"].Load())
	// An end that was under way may start the VM once more.
	require.Eventually(t, func() bool {
		return v.VM.Close() == nil && v.host.arena.InUse() == 0 && v.Held() == 0
	}, time.Minute, 10*time.Millisecond, "something of the VM is left")
	require.False(t, v.host.logged("failed"), "%s", v.host.lines())
}

// allowed checks that an operation did what it should, or was refused because of
// the VM's state, or was cut short.
func (v *testVM) allowed(t *testing.T, name string, err error) {
	hasty := name == "pause" && errors.Is(err, ErrTimeout) // it was given little time
	if err != nil && !hasty && !errors.Is(err, ErrState) && !errors.Is(err, errTurnedOff) {
		t.Errorf("%s: %v", name, err)
	}
}

type stormOp struct {
	name string
	do   func(*rand.Rand) error
}

// stormOps are all operations of a VM; those that let it run come more often.
func stormOps(vm *VM) []stormOp {
	plain := func(f func() error) func(*rand.Rand) error { return func(*rand.Rand) error { return f() } }
	look := func(*rand.Rand) error {
		_, _ = fmt.Fprint(io.Discard, vm.State(), vm.Reason(), vm.Uptime(), vm.Stats(), vm.CPUStats(), vm.Held())
		return nil
	}
	key := func(r *rand.Rand) error {
		vm.Console().Input(make([]byte, r.IntN(3000)))
		return nil
	}
	return []stormOp{
		{"start", plain(vm.Start)}, {"start", plain(vm.Start)}, {"resume", plain(vm.Resume)}, {"resume", plain(vm.Resume)},
		{"stop", plain(vm.Stop)}, {"reset", plain(vm.Reset)}, {"nmi", plain(vm.NMI)}, {"button", plain(vm.PowerButton)},
		{"look", look}, {"look", look}, {"key", key}, {"key", key}, {"key", key},
		{"pause", func(r *rand.Rand) error {
			ctx, cancel := context.WithTimeout(context.Background(), time.Duration(r.IntN(20))*time.Millisecond)
			defer cancel()
			return vm.Pause(ctx)
		}},
		{"limit", func(r *rand.Rand) error { return vm.RunUntil(time.Duration(r.IntN(3)) * time.Millisecond) }},
		{"save", func(*rand.Rand) error { return vm.Save(io.Discard, SaveOptions{Memory: true}) }},
		{"attach", func(*rand.Rand) error {
			vm.Console().SetOutput(func([]byte) {})
			vm.Console().SetDrained(func() { vm.Console().Input([]byte("more")) })
			return nil
		}},
	}
}

// busy has a timer and a serial port that interrupt it all the time, and keeps
// both of them busy.
func busy(a *asm.Asm) {
	out := func(port, v int64) {
		a.Mov(asm.DX, asm.Imm(port))
		a.Mov(asm.AL, asm.Imm(v))
		a.Out(asm.DX, asm.AL)
	}
	a.Cli()
	a.Mov(asm.ESP, asm.Imm(0x280000))
	for _, vector := range []int64{2, 0x20, 0x24} {
		idt32(a, vector, "tick")
	}
	for _, v := range []int64{0x20, 4, 3} { // ICW2 to ICW4: automatic end of interrupt
		if v == 0x20 {
			out(layout.PIC1Port, 0x11)
		}
		out(layout.PIC1Port+1, v)
	}
	out(layout.PIC1Port+1, 0xEE) // IRQ 0 and 4
	out(layout.PITPort+3, 0x34)
	out(layout.PITPort, 100)
	out(layout.PITPort, 0)
	out(layout.COM1Port+1, 1)
	out(layout.COM1Port+4, 0x0B)
	a.Sti()
	a.Label("spin")
	for _, port := range []int64{layout.PITPort + 3, layout.COM1Port} {
		a.Mov(asm.DX, asm.Imm(port))
		a.Mov(asm.ESI, asm.Imm(0x200000))
		a.Mov(asm.ECX, asm.Imm(0x100))
		a.Raw(0xF3, 0x6E) // REP OUTSB
	}
	a.In(asm.AL, asm.DX)
	a.Jmp("spin")
	a.Label("tick")
	a.Iret(32)
}

func resetsItself(a *asm.Asm) {
	a.Mov(asm.DX, asm.Imm(layout.ResetPort))
	a.Mov(asm.AL, asm.Imm(layout.ResetValue))
	a.Out(asm.DX, asm.AL)
}

func powersOff(a *asm.Asm) {
	a.Mov(asm.DX, asm.Imm(layout.PM1CntPort))
	a.Mov(asm.AX, asm.Imm(layout.S5SleepType<<10|1<<13))
	a.Out(asm.DX, asm.AX)
}
