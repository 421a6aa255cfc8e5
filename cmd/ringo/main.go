package main

import (
	"fmt"
	"io"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/bundle"
	"ringo/boot/driverpack"
	"ringo/boot/firmware"
	"ringo/config/imagecheck"
	"ringo/control"
	"ringo/devices/clock"
	"ringo/devices/tpm/reference"
	"ringo/drivers/alarm"
	"ringo/drivers/uart"
	"ringo/frontend/console"
	"ringo/hv"
	"ringo/internal/background"
	"ringo/internal/panics"
	"ringo/node"
	"ringo/node/admission"
	"ringo/node/seal"
	"ringo/node/storage/hostdisk"
	"ringo/nucleus"
	"ringo/nucleus/reg"
	"ringo/storage/medium"
)

func main() {
	warm := newWarmMachine()
	opt, problems := parseOptions(os.Args[1:])
	r := &report{words: os.Args[1:], problems: problems}
	if opt.report {
		r.print()
	}
	r.printStep("power management", string(opt.power))
	r.power = startPower(opt.power)
	r.printStep("VT-x or AMD-V", "if there is one")
	backend, why := openBackend(opt)
	live := warm.HandedOver().Records != 0
	machine, silent := findHardware(opt, live, r.printStep)
	r.backend = backend
	r.why = why
	r.machine = machine
	r.silent = silent
	r.printEnd()
	var n *node.Node
	host, err := newHost(r, opt)
	host.Live = warm
	if live {
		host.LateDisks = func() []hostdisk.Disk {
			machine.reportDisks(n.Log)
			return machine.hostDisks()
		}
	} else {
		host.Disks = machine.hostDisks()
	}
	if err == nil {
		n, err = node.New(host)
	}
	if err != nil {
		fmt.Println("ringo:", err)
		os.Exit(1)
	}
	panics.Handle(n.LogPanic)
	panics.HandleLosses(n.RestartAfterLoss)
	panics.HandleFaults(n.RestartAfterPanic)
	logLastBoot(n.Log, machine.fired())
	every := logBootErrors(n.Log, &n.HardwareErrors)
	go persistLog(n.Log)
	machine.startWatchdog(n.Log, opt.watchdog)
	for _, p := range problems {
		n.Log.Errorf("%v", p)
	}
	if why != nil {
		n.Log.Errorf("VMs cannot run on this machine: %v", why)
	}
	machine.report(n.Log, live, silent)
	if opt.selfTest {
		go r.power.serveButton(n, opt.powerButton)
		runSelfTest(n, host, r)
	}
	go watchErrors(n.Log, &n.HardwareErrors, every)
	var settings bundle.Node
	loaded, findKeys := false, keysOfBundle
	if boot := openedBoot(); boot.Locked != nil {
		n.Log.Errorf("the boot disk is locked, so there are no VMs: %v", boot.Locked)
		n.RefuseKeptVMs()
		if boot.Sealed != nil && loadPlaceholder(n) {
			findKeys = awaitUnlock
		}
	} else if medium.Blank(boot.Archive) {
		advice := "Make one with ringoctl bundle make and pass it beside the image"
		if loadPlaceholder(n) {
			findKeys, advice = awaitAdoption, advice+", or adopt this node once it has an address, by DHCP or by net create"
		}
		n.Log.Warnf("no bundle: there are no VMs. %s", advice)
		under, _ := nucleus.Hypervisor()
		for _, text := range missingDevices(len(n.Networks.NICs()), len(n.Disks.List()), machine.presentDevices(), under) {
			n.Log.Warnf("%s", text)
		}
	} else {
		settings, loaded = load(n)
		r.refused = !loaded
	}
	if !loaded {
		n.RefuseKeptVMs()
	}
	machine.watchDisks(n)
	background.Install(nucleus.SetBackground)
	var m *meter
	if opt.metrics {
		m = startMetrics(n)
	}
	if loaded {
		go warnLinkDown(n)
	}
	go r.power.serveButton(n, opt.powerButton)
	ctl := new(atomic.Pointer[control.Local])
	ctl.Store(control.NewLocal(n))
	go manage(n, ctl, findKeys, r, m, func() {
		if loaded { // not earlier: an HA VM must not start as a local one
			go n.Autostart()
		}
	})
	text := banner(backend, why, machine.iommu)
	c := console.Config{Node: n, Control: ctl.Load, Banner: text, Attach: opt.attach, Escape: settings.Console.Escape}
	serial := nucleus.Console()
	if serial.Base == 0 {
		showScreen(c, machine) // a serial console was not wanted
		select {}
	}
	local := c
	local.Attach = c.Attach && !uart.Present(serial.Base)
	go showScreen(local, machine)
	warn := func(text string) { n.Log.Warnf("%s", text) }
	runConsole(console.Gate{Config: c}, func() (io.ReadWriter, error) { return uart.Open(serial.Base, int(serial.IRQ), warn) })
	select {}
}

// bootFiles returns the bundle and the driver pack, which the boot loader has passed as one file.
var bootFiles = sync.OnceValues(func() ([]byte, []byte) { return driverpack.Split(nucleus.Bundle()) })

// openedBoot returns the bundle, after it has been unsealed if need be.
var openedBoot = sync.OnceValue(func() seal.Boot {
	file, _ := bootFiles()
	return seal.OpenBoot(file, hostTPM())
})

// hostTime is node.Host.HostTime.
func hostTime() time.Duration {
	var ticks uint64
	for cpu := nucleus.CPUs() - nucleus.GuestCPUs(); cpu < nucleus.CPUs(); cpu++ {
		ticks += nucleus.StatsOf(cpu).Host / uint64(nucleus.GuestCPUs())
	}
	return time.Duration(float64(ticks) / float64(nucleus.TSCFrequency()) * float64(time.Second))
}

// newHost describes this machine to the node. Device models get timers that are
// exact to the interrupt.
func newHost(r *report, opt options) (node.Host, error) {
	machine := r.machine
	timers, err := alarm.New()
	if err != nil {
		return node.Host{}, err
	}
	after := func(d time.Duration, f func()) clock.Alarm { return timers.AfterFunc(d, f) }
	_, pack := bootFiles()
	return node.Host{
		HV: hv.Host{
			Backend: r.backend, NoBackend: r.why, NoNesting: !opt.nested, Frames: nucleus.Frames(), CPUID: reg.CPUID,
			TSC: nucleus.TSC, TSCHz: nucleus.TSCFrequency(), Firmware: firmware.Open, NewTPM: reference.Factory(),
			NewClock:  func(onPanic func(any)) hv.Clock { return clock.NewRealOver(after, onPanic) },
			TimerCost: alarm.DispatchCost,
		},
		Memory:     admission.Allocatable(nucleus.Memory().Free + nucleus.Memory().Kept),
		Runtime:    admission.GoRuntime(nucleus.Memory().Total),
		FreeFrames: func() uint64 { return nucleus.Memory().Free },
		Slot:       opt.slot, RandomEviction: opt.evict,
		Boot:             openedBoot(),
		BootOptions:      nucleus.StoredOptions(),
		CheckBootOptions: checkStoredOptions,
		TPM:              hostTPM(),
		Gaps:             gapsOf(r.backend),
		BIOS:             !nucleus.BootedByUEFI(),
		SteerClock:       nucleus.SteerWall,
		SetRTC:           nucleus.SetRTC,
		NICs:             machine.hostNICs(),
		PowerOff:         func() { machine.powerOff(r.power.pm) },
		Restart:          machine.restart,
		PCI:              machine.pci,
		SRIOV:            machine.pci,
		USB:              machine.hostUSB(),
		Unbind:           machine.unbind,
		DriverPack:       pack,
		DriverSilence:    driverSilence(),
		HostTime:         hostTime,
		OwnUse:           ownUse,
		GuestCPUs:        nucleus.GuestCPUs(),
		Progress:         func(line string) { fmt.Fprintln(startOutput(), "ringo:", line) },
		Report:           r.text,
	}, nil
}

// load takes over the bundle that came with the image. With a broken one, the node
// stays up at its console.
func load(n *node.Node) (bundle.Node, bool) {
	b, err := parsedBundle()
	if err != nil {
		n.Log.Errorf("the bundle is refused, so there are no VMs:\n%v", err)
		return bundle.Node{}, false
	}
	checkMicrocode(n, b)
	if err := n.Load(b); err != nil {
		n.Log.Errorf("%v", err)
	}
	for _, p := range imagecheck.Problems(n.Config.Bundle()) {
		n.Log.Warnf("%v", p)
	}
	nucleus.RebootOnPanic(b.Node.OnPanic == bundle.PanicReboot)
	if p := b.Node.GOMAXPROCS; p > 0 {
		runtime.GOMAXPROCS(p)
	}
	return b.Node, true
}
