package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"ringo/boot/layout"
	"ringo/hv"
	"ringo/nucleus"
	"ringo/qemu-tests/tiny"
	"ringo/vcpu"
	. "ringo/x86/asm"
)

// portWindow is how long testPorts counts, and portsPerSwitch how many reads
// there must be in it for each time that a CPU changes threads. The runtime's
// monitor alone makes one in 150, in Bochs; a vCPU's thread that gave its P away
// for it, one in 4.
const (
	portWindow     = 2 * time.Millisecond
	portsPerSwitch = 50
)

// testPorts occupies every CPU with guests that read a port without end, so that
// each exit needs Go. They keep their Ps over that, and a goroutine that wakes
// gets one nevertheless.
func testPorts(_ *rand.Rand, rounds int) error {
	vms, end, err := startVMs(nucleus.CPUs(), 1, equal, portReader())
	if err != nil {
		return err
	}
	defer end()
	alarm, err := nucleus.NewAlarm()
	if err != nil {
		return err
	}
	defer alarm.Close()
	var late []time.Duration
	for i := range 100 * rounds {
		d, err := sleepBy(alarm, time.Duration(200+i*9)*time.Microsecond)
		if err != nil {
			return err
		}
		late = append(late, d)
	}
	if err := report("wake-up beside guests that read a port", late, 200*time.Microsecond, time.Millisecond); err != nil {
		return err
	}
	late = late[:0]
	reads, changes := uint64(0), uint64(0)
	for range 10 * rounds {
		r, c, d, err := countPorts(vms, alarm)
		if err != nil {
			return err
		}
		reads, changes, late = reads+r, changes+c, append(late, d)
	}
	// The alarm may be set when all have just begun to keep their Ps.
	if err := report("wake-up when nobody polls", late, 2*time.Millisecond, 2*time.Millisecond); err != nil {
		return err
	}
	fmt.Printf("  %d port reads, %d changes of threads\n", reads, changes)
	if reads < portsPerSwitch*changes || reads == 0 {
		return fmt.Errorf("%d port reads with %d changes of threads: want %d reads for each", reads, changes, portsPerSwitch)
	}
	return nil
}

// countPorts counts port reads and changes of threads after a rest, which makes
// the monitor look around at its fastest.
func countPorts(vms []*hv.VM, alarm *nucleus.Alarm) (reads, changes uint64, late time.Duration, err error) {
	for _, vm := range vms {
		err = errors.Join(err, vm.Pause(context.Background()))
	}
	time.Sleep(20 * time.Millisecond)
	for _, vm := range vms {
		err = errors.Join(err, vm.Resume())
	}
	if err != nil {
		return 0, 0, 0, err
	}
	reads, changes = portReads(vms), switches()
	late, err = sleepBy(alarm, portWindow)
	return portReads(vms) - reads, switches() - changes, late, err
}

// portReader reads the debug-exit device's counter without end.
func portReader() []byte {
	return tiny.PVH(func(a *Asm) {
		a.Cli()
		a.Mov(DX, Imm(layout.DebugExitPort))
		a.Label("again")
		a.In(AL, DX)
		a.Jmp("again")
	})
}

// sleepBy sleeps by an alarm and tells how late it was.
func sleepBy(alarm *nucleus.Alarm, d time.Duration) (time.Duration, error) {
	perMicro := nucleus.TSCFrequency() / 1_000_000
	due := nucleus.TSC() + perMicro*uint64(d.Microseconds())
	alarm.Set(due)
	err := alarm.Wait()
	return time.Duration((nucleus.TSC() - due) * 1000 / perMicro), err
}

func portReads(vms []*hv.VM) (n uint64) {
	for _, vm := range vms {
		s := vm.Stats()
		n += s.Exits[vcpu.KindPIO]
	}
	return n
}

// switches is how often all CPUs have changed threads.
func switches() (n uint64) {
	for i := range nucleus.CPUs() {
		n += nucleus.StatsOf(i).Switches
	}
	return n
}
