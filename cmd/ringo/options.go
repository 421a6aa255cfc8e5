package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"ringo/drivers/cpupower"
	"ringo/vcpu/mitigation"
	"ringo/vmx"
)

// options are the words of the kernel command line.
type options struct {
	mitigations string
	attach      bool
	iommu       bool   // is used if there is one
	noHotplug   bool   // PCI Express slots are left to the firmware
	metrics     bool   // print lines for programs that measure
	report      bool   // print what the machine has while it starts
	selfTest    bool   // test the machine instead of loading the bundle
	slot        string // of the image, on a disk with two
	watchdog    time.Duration
	power       cpupower.Policy
	powerButton bool     // shuts the node down
	nested      bool     // VMs may run hypervisors
	evict       bool     // random pages of dynamic VMs, to find faults
	emulated    bool     // the hypervisor below runs in an emulator
	driverVM    []string // native drivers whose cards go to driver VMs
	without     []string // VT-x features that count as absent
	with        []string // VT-x features that are not used by default
}

// slotPrefix comes before the slot in the path that a boot loader passes as BOOT_IMAGE.
const slotPrefix = "/boot/ringo_"

// consoles are the values of console=.
var consoles = []string{"com1", "com2", "com3", "com4", "spcr", "screen"}

// replaceable are the native drivers for whose cards the driver pack has drivers too.
var replaceable = []string{"e1000", "igb", "vmxnet3"}

// optionNames are the options that users may set.
//
// The comments are the rows of docs/reference/boot-options.md. Each has the syntax on its first line, then
// the meaning, then the default.
var optionNames = []string{
	// panic=halt|reboot
	// What the node does after a fatal error. `node.onpanic: reboot` in the bundle has the same effect as `reboot`.
	// Default: halt.
	"panic",
	// maxcpus=N
	// The most CPUs that Ringo starts.
	// Default: 512.
	"maxcpus",
	// smt=on|off
	// `off` uses only one thread of each core, which prevents leaks between sibling threads.
	// Default: on.
	"smt",
	// console=com1|com2|com3|com4|spcr|screen
	// The serial port of the [console](console.md). `spcr` is the port that the firmware uses, or else COM1.
	// `screen` uses no serial port, only the screen and the keyboard.
	// Default: spcr.
	"console",
	// mitigations=auto|no-barrier|off|all
	// Which [mitigations of speculative execution](threat-model.md) are used.
	// Default: auto.
	"mitigations",
	// nested=on|off
	// `off` forbids [nested virtualization](../operate/nested.md) on this node.
	// Default: on.
	"nested",
	// iommu=on|off
	// With `on`, the machine's [IOMMU](../internals/drivers.md#iommu), if it has one, confines each device's DMA.
	// Default: on.
	"iommu",
	// hotplug=on|off
	// With `on`, Ringo runs the PCI Express [hot-plug slots](../operate/disks.md#plugging-and-pulling-disks) that are empty or hold disks.
	// `off` leaves them to the firmware. SATA ports are not affected.
	// Default: on.
	"hotplug",
	// driver-vm=DRIVER,...
	// Gives the cards of these native drivers to [driver VMs](../operate/driver-vms.md) instead. The drivers are
	// `e1000`, `igb` and `vmxnet3`.
	// Default: none.
	"driver-vm",
	// x2apic=on|off
	// Whether the local APICs run in x2APIC mode.
	// Default: [depends on the machine](../internals/nucleus.md#events-and-interrupts).
	"x2apic",
	// live=on|off
	// `on` reserves 86 MiB of RAM for [live restarts and updates](../operate/live-restart.md).
	// Default: on from 3 GiB of RAM on.
	"live",
	// power=balanced|performance|firmware
	// The policy for the processor's [frequency and idle states](hardware.md#frequency-idle-and-the-power-button).
	// Default: balanced.
	"power",
	// power-button=on|off
	// With `on`, the power button shuts the node down. `off` leaves the button and ACPI's mode to the firmware.
	// Default: on.
	"power-button",
	// attach=yes|no
	// With `yes`, the console attaches to the first VM that starts by itself.
	// Default: yes.
	"attach",
	// watchdog=SECONDS|off
	// The machine resets itself if it [hangs](../internals/drivers.md#the-watchdog) for this long. The range is 3 to
	// 600 seconds.
	// Default: 60.
	"watchdog",
	// report
	// Prints [a report of the machine's hardware](hardware.md#a-report), and each step of the boot.
	// Default: off.
	"report",
	// selftest
	// Runs the [self-test](../operate/self-test.md) instead of the node, without the watchdog.
	// Default: off.
	"selftest",
	// metrics
	// Prints a line `ringo-metrics {...}` in JSON when the node is up, and when a VM starts or ends. `make bench`
	// reads these lines.
	// Default: off.
	"metrics",
	// with=FEATURE,...
	// Turns on VT-x features that are off by default: [`posted-interrupts`](../internals/vmx.md#posted-interrupts),
	// [`vmm-bus-lock-detection`](threat-model.md#keeping-the-machine-for-others), and under another hypervisor
	// [`virtual-interrupt-delivery`](../internals/emulators.md#kvm-inside-the-emulators).
	// Default: none.
	"with",
	// without=FEATURE,...
	// For tests: treats these [VT-x features](../internals/vmx.md) as absent. `invariant-tsc` selects [another
	// clock](../internals/nucleus.md#time).
	// Default: none.
	"without",
	// evict=random
	// For tests: continuously evicts random pages of [dynamic VMs](../operate/memory.md#dynamic-memory).
	// Default: off.
	"evict",
	// emulated=on|off
	// For tests on AMD-V: applies the workarounds for an emulated processor when the emulator is hidden
	// [below another hypervisor](../internals/emulators.md#kvm-inside-the-emulators).
	// Default: off.
	"emulated",
}

// optionName is what comes before the value of a word, or "..." if that is no name.
func optionName(word string) string {
	name, _, _ := strings.Cut(word, "=")
	if strings.ContainsFunc(name, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_.", r)
	}) {
		return "..."
	}
	return name
}

// publicOptions redacts the command line for a report. Words that are no options of Ringo may be
// URLs with a password, added by a boot loader.
func publicOptions(words []string) (all []string) {
	for _, w := range words {
		if name := optionName(w); !slices.Contains(optionNames, name) {
			w = name
		}
		all = append(all, w)
	}
	return all
}

// parseOptions parses the command line. Each invalid word is an error, and leaves the default in
// place.
func parseOptions(words []string) (options, []error) {
	opt := options{mitigations: "auto", attach: true, iommu: true, nested: true, watchdog: watchdogLimit, power: cpupower.Balanced, powerButton: true}
	var problems []error
	if len(words) > 0 && !slices.Contains([]string{"metrics", "report", "selftest"}, words[0]) && (!strings.Contains(words[0], "=") || optionName(words[0]) == "...") {
		words = words[1:] // the program's name, which UEFI's shell and iPXE put there
	}
	for _, w := range words {
		key, value, _ := strings.Cut(w, "=")
		switch key {
		case "panic": // the nucleus has read it
			if value != "halt" && value != "reboot" {
				problems = append(problems, fmt.Errorf("option %s: panic takes halt or reboot", w))
			}
		case "maxcpus": // and this
			if n, err := strconv.ParseUint(value, 10, 32); err != nil || n == 0 {
				problems = append(problems, fmt.Errorf("option %s: maxcpus takes a number from 1 on", w))
			}
		case "smt", "x2apic", "live": // and these
			problems = appendSwitch(problems, w, new(bool))
		case "power":
			if policy := cpupower.Policy(value); slices.Contains(cpupower.Policies, policy) {
				opt.power = policy
			} else {
				problems = append(problems, fmt.Errorf("option %s: power takes balanced, performance or firmware", w))
			}
		case "power-button":
			problems = appendSwitch(problems, w, &opt.powerButton)
		case "BOOT_IMAGE": // boot loaders add it
			if _, slot, ok := strings.Cut(value, slotPrefix); ok {
				opt.slot = slot
			}
		case "initrd": // they add this too
		case "console": // the nucleus has read it
			if !slices.Contains(consoles, strings.ToLower(value)) {
				problems = append(problems, fmt.Errorf("option %s: console takes %s", w, strings.Join(consoles, ", ")))
			}
		case "metrics":
			opt.metrics = true
		case "report":
			opt.report = true
		case "selftest":
			opt.selfTest, opt.report = true, true
		case "mitigations":
			opt.mitigations = value
		case "watchdog":
			var err error
			if opt.watchdog, err = parseWatchdog(value); err != nil {
				problems = append(problems, fmt.Errorf("option %s: %w", w, err))
			}
		case "attach":
			switch value {
			case "yes", "no":
				opt.attach = value == "yes"
			default:
				problems = append(problems, fmt.Errorf("option %s: attach takes yes or no", w))
			}
		case "iommu":
			problems = appendSwitch(problems, w, &opt.iommu)
		case "driver-vm":
			for name := range strings.SplitSeq(value, ",") {
				if slices.Contains(replaceable, name) {
					opt.driverVM = append(opt.driverVM, name)
				} else {
					problems = append(problems, fmt.Errorf("option %s: driver-vm takes some of %s", w, strings.Join(replaceable, ", ")))
				}
			}
		case "hotplug":
			on := !opt.noHotplug
			problems = appendSwitch(problems, w, &on)
			opt.noHotplug = !on
		case "nested":
			problems = appendSwitch(problems, w, &opt.nested)
		case "emulated":
			problems = appendSwitch(problems, w, &opt.emulated)
		case "evict":
			if opt.evict = value == "random"; !opt.evict {
				problems = append(problems, fmt.Errorf("option %s: evict takes random", w))
			}
		case "without":
			names, err := vmx.ParseWithout(value)
			if err != nil {
				problems = append(problems, fmt.Errorf("option %s: %w", w, err))
			}
			opt.without = append(opt.without, names...)
		case "with":
			names, err := vmx.ParseWith(value)
			if err != nil {
				problems = append(problems, fmt.Errorf("option %s: %w", w, err))
			}
			opt.with = append(opt.with, names...)
		default:
			problems = append(problems, fmt.Errorf("option %s is not known; there are %s", optionName(w), strings.Join(optionNames, ", ")))
		}
	}
	if opt.selfTest { // a reset would clear the screen, which shows where the machine hangs
		opt.watchdog = 0
	}
	return opt, problems
}

// checkStoredOptions refuses what an installed node cannot have as its boot options.
func checkStoredOptions(words []string) error {
	for _, w := range words {
		switch name := optionName(w); {
		case name == "selftest":
			return errors.New("selftest runs instead of the node; choose it in the stock image's menu")
		case !slices.Contains(optionNames, name):
			return fmt.Errorf("option %s is not known; there are %s", name, strings.Join(optionNames, ", "))
		case (name == "report" || name == "metrics") && w != name:
			return fmt.Errorf("option %s: %s takes no value", w, name)
		}
	}
	opt, problems := parseOptions(append([]string{"ringo"}, words...))
	if _, err := mitigation.ParseOption(opt.mitigations); err != nil {
		problems = append(problems, err)
	}
	if len(opt.with)+len(opt.without) > 0 && !vmx.Present() {
		problems = append(problems, errNotVTX)
	}
	return errors.Join(problems...)
}

// appendSwitch stores the value of a word KEY=on or KEY=off. For any other it appends an error.
func appendSwitch(problems []error, word string, on *bool) []error {
	key, value, _ := strings.Cut(word, "=")
	if value != "on" && value != "off" {
		return append(problems, fmt.Errorf("option %s: %s takes on or off", word, key))
	}
	*on = value == "on"
	return problems
}
