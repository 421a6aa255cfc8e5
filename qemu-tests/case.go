package qemutests

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"
)

// QEMU is the emulator that plays the machine: it has AMD-V with nested
// paging.
const QEMU = "qemu-system-x86_64"

// NewerQEMU is the one of Debian 13, by its place in the build folder: it knows
// cards of the igb family, and x2APIC mode.
const NewerQEMU = "cache/qemu/qemu-system-x86_64"

// Killed as a test case's Exit: the emulator does not end by itself, the runner
// ends it when the script is through.
const Killed = -1

// EPYC is QEMU's processor with AMD-V and nested paging, without what the
// emulation lacks and would warn of.
const EPYC = "EPYC,-rdseed,-sha-ni,-fxsr-opt,-misalignsse,-3dnowprefetch,-osvw,-topoext,-nrip-save,-xsavec"

// Case is one test on an emulated machine. {seed} in Config, Append and
// Script stands for a number that is new in each run.
type Case struct {
	Name     string
	About    string        // what it shows
	Emulator string        // Bochs, NewerQEMU, or a program that takes QEMU's arguments; "": QEMU
	CPU      string        // the emulator's name of the processor; "": EPYC or SkylakeX
	SMP      int           // processors; 0: 1
	Memory   string        // such as 1G; "": 1G
	Timeout  time.Duration // for the whole run; 0: 2 minutes
	Icount   bool          // an instruction is a tick: repeatable with one processor; always so in Bochs
	// RealIdle has the clock of such a QEMU keep pace with real time while it is idle. Otherwise it
	// jumps to the next timer, which then expires before anything outside can answer.
	RealIdle bool
	// Disturbed has QEMU's processors look up from what they run all the time,
	// as they do on a busy machine at bad moments. Several that count
	// instructions need it: QEMU 7.2 lets one run until the next timer is due and
	// leaves nothing to the one after it, which starves beside one that spins.
	// NewerQEMU shares that time out.
	Disturbed bool
	CD        bool     // GRUB loads the image from a CD; always so in Bochs
	Stick     bool     // GRUB loads it from a USB stick, which has what the CD has
	Updatable bool     // GRUB loads it from an NVMe disk, or the Stick, on which it can be updated
	UEFI      bool     // the machine has UEFI firmware in the place of a BIOS
	Secure    bool     // it has Secure Boot on, with Debian's key for tests
	Volume    bool     // that firmware starts the image itself, with the bundle beside it
	Kexec     string   // Linux boots first and starts the image: KexecFile, KexecHigh or KexecSplit
	NoSerial  bool     // in QEMU: there is no serial port, so no console to read; for Manage
	Args      []string // further arguments of QEMU, further options of Bochs' configuration

	// NeedsTCG gives a reason to keep a QEMU case off KVM, beyond the reasons
	// that KeepsTCG finds by itself.
	NeedsTCG string
	// Nested has the emulator boot Linux, and the case run under that Linux's KVM.
	Nested *Nested

	// For Bochs: commands for its debugger, a line each, instead of the one that
	// lets the machine run, and who else gets what Bochs itself prints.
	Debugger []string
	Screen   io.Writer
	// USBDisk gives Bochs an empty USB disk, the only kind there that Ringo has a driver for.
	USBDisk bool
	// BochsHz is the frequency of Bochs' processors; 0: 400 MHz. With several of them, Bochs runs through idle time tick
	// by tick, so a case that mostly waits ends sooner at a lower one.
	BochsHz int

	// What boots: Ringo's image with a bundle, another image of ours in the
	// build folder, or, as a baseline, a Linux kernel of the build folder.
	Image  string
	Kernel string
	Initrd string // with Kernel: its initial RAM disk, in the build folder
	Append string // command line of the host, or of Kernel

	// The bundle: the text of ringo.yaml and where its files come from. A
	// bundle that ringoctl refuses is written as it is, to test the node.
	Config string
	Files  map[string]Source // by the name in Config
	Broken []byte            // instead of Config: these bytes as the bundle
	// Drivers appends the driver pack to the bundle.
	Drivers bool

	// First runs before, on a machine of its own. Both have the same second disk,
	// which is empty at first: this one finds there what that has left.
	First *Case
	Disk  string // file of the second disk; First makes one

	// In QEMU: the file of the build folder that is an NVMe disk, and what this
	// machine does meanwhile with port 80 of a guest. The guest is behind a network
	// card of the machine and gets its address by DHCP.
	NVMe string
	// Cloud has a copy of that file as the first partition of the disk.
	Cloud bool
	Web   func(ctx context.Context, server string)

	// Manage acts as an administrator through the API, while Nodes machines run
	// (0 means 1). The test case passes when Manage returns nil.
	//
	// {node} in Config stands for node1, node2 and so on. Each node has the
	// address 10.0.2.100, and reaches the others by Managed.Address. The script
	// applies to the first node.
	Manage func(ctx context.Context, nodes []*Managed) error
	Nodes  int
	// MakeKeys, if not nil, makes the key folder of those machines, with an administrator for this PC.
	MakeKeys func(folder string) error
	// LAN joins the machines by a NIC more, eth1. A server there sends back what it
	// gets: port lanPort of lanServer.
	LAN bool
	// PartnerCables gives the first node so many NICs more, with cables to Linux's bonding driver in a VM.
	PartnerCables int
	// PartnerNIC is QEMU's device for those NICs, each behind a root port of a Q35; "": virtio.
	PartnerNIC string
	// Switch, if set, gives each node two cables to a Linux bridge in a VM as
	// its only NICs. It lists the commands that configure the bridge before the
	// nodes start; see Lab.StartSwitch.
	Switch []string
	// Tap is called with each frame on the cables to the switch, from many
	// goroutines. It must not keep the frame.
	Tap func(frame []byte)
	// Unlike changes the machine of node number i, from 0, where they are not all alike.
	Unlike func(i int, s *Case)

	// Page is what a web server on this machine's loopback interface answers, and
	// {port} in what is typed stands for its port.
	Page string

	// SAN is an iSCSI target on this machine with a unit 1 of 2 MiB. {target} in Config
	// stands for its name, {san1} and {san2} there and in what is expected for the ports of
	// its portals, which a machine with a NIC finds at 10.0.2.2. The first is cut
	// for 8 seconds when a MiB has gone by both.
	SAN bool
	// NVMeTCP makes that an NVMe/TCP subsystem, the fake one, with a namespace 1.
	NVMeTCP bool
	// Arrays are real targets, Tgt or LIO, for managed nodes: array1/1, array2/1 and so on, which are
	// added to Config. Manage can cut each node's cables to them.
	Arrays []string
	// SAS connects the one array, a Tgt, to two SAS adapters of each node, as array1/0. QEMU passes their SCSI
	// commands on by its own iSCSI initiator, with a session for each adapter.
	SAS bool
	// Sites names the site of each node and array: node1 and array1 are in the
	// first site, and so on. {site} in Config stands for the node's site. A
	// round trip between two sites takes siteRoundTrip, both on the LAN and to
	// an array.
	Sites []string

	Script []Step   // what must appear, in this order, and what to answer
	Forbid []string // regular expressions that no line may match
	Exit   int      // code that the emulator ends with, or Killed
	// Review judges the whole console of the first machine, once all else has passed. It may be nil.
	Review func(console []byte) error
	// Failing says that the machine fails on purpose: what shows trouble
	// elsewhere may appear.
	Failing bool
	Soak    bool // repeated by "make soak"
	// Idle says that the machine mostly waits, so it does not count towards the
	// two emulators that run at once.
	Idle bool
}

// Step waits for Expect to appear on the console after the step before, and
// then, after Wait, types Send.
type Step struct {
	Expect string // regular expression, within one line
	Send   string
	Wait   time.Duration
}

// Source gives the contents of a file of a bundle: a file of the build folder
// or bytes.
type Source struct {
	Build string
	Bytes func() []byte
	// Make derives the contents from the file Build. If it is nil, that file is
	// used as it is.
	Make func([]byte) ([]byte, error)
	// Then, if not nil, follows the contents.
	Then *Source
	// Medium is a CD or a disk that is made of other files, in the place of all that.
	Medium *Medium
	// Archive builds the contents out of other sources.
	Archive func(Lab) ([]byte, error)
}

// Expect makes a script of steps that send nothing.
func Expect(patterns ...string) []Step {
	steps := make([]Step, len(patterns))
	for i, p := range patterns {
		steps[i].Expect = p
	}
	return steps
}

// trouble is what no console may show, whatever the test.
var trouble = []string{
	`^panic: `, `^fatal error: `, `found bad pointer`, `checkmark found unmarked`,
	`Kernel panic - not syncing`, `BUG: `, `assertion failed`,
	`^RINGO STOPPED: `, `: crashed: `, ` failed inside Ringo: `, `^RINGO-CHECK \S+ FAIL`,
}

// firstName is the name under which First runs.
func (s *Case) firstName() string { return s.Name + "-first" }

// ForGuests is how many processors a machine needs so that guests run on n of
// them. The first of several in QEMU runs none (docs/internals/decisions/0005).
func ForGuests(emulator string, n int) int {
	if emulator == Bochs || n == 1 {
		return n
	}
	return n + 1
}

// WithDefaults fills in the defaults and the seed.
func (s Case) WithDefaults(seed uint64) Case {
	if s.Emulator == "" {
		s.Emulator = QEMU
	}
	s.CD = s.CD || s.isBochs()
	switch {
	case s.CPU != "":
	case s.isBochs():
		s.CPU = SkylakeX
	default:
		s.CPU = EPYC
	}
	if s.SMP == 0 {
		s.SMP = 1
	}
	if s.Memory == "" {
		s.Memory = "1G"
	}
	if s.Timeout == 0 {
		s.Timeout = 2 * time.Minute
	}
	s.Disturbed = s.Disturbed || s.Icount && s.SMP > 1 && !s.isBochs() && !strings.HasSuffix(s.Emulator, NewerQEMU)
	fill := strings.NewReplacer("{seed}", fmt.Sprint(seed)).Replace
	s.Config, s.Append = fill(s.Config), fill(s.Append)
	script := make([]Step, len(s.Script))
	for i, step := range s.Script {
		script[i] = Step{fill(step.Expect), fill(step.Send), step.Wait}
	}
	s.Script = script
	return s
}

// compiled is the part of a test case that reads the console.
type compiled struct {
	expect []*regexp.Regexp
	send   []string
	wait   []time.Duration
	forbid []*regexp.Regexp
}

// Compile translates the regular expressions.
func (s *Case) Compile() (*compiled, error) {
	c := &compiled{}
	for _, step := range s.Script {
		re, err := regexp.Compile(step.Expect)
		if err != nil {
			return nil, fmt.Errorf("test case %s: %w", s.Name, err)
		}
		c.expect, c.send, c.wait = append(c.expect, re), append(c.send, step.Send), append(c.wait, step.Wait)
	}
	forbid := s.Forbid
	if !s.Failing {
		forbid = append(forbid[:len(forbid):len(forbid)], trouble...)
	}
	for _, f := range forbid {
		re, err := regexp.Compile(f)
		if err != nil {
			return nil, fmt.Errorf("test case %s: %w", s.Name, err)
		}
		c.forbid = append(c.forbid, re)
	}
	return c, nil
}
