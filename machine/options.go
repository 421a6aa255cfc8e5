package machine

import (
	"time"

	"ringo/x86"
)

// Options are the VM settings that select and configure devices. hv.Config, Config and Shape embed
// them, so a new setting is declared only here.
type Options struct {
	// UUID identifies the VM to its guest. hv derives one from the VM's name if it is zero.
	UUID [16]byte
	// SMBIOSSerial is the machine's serial number; empty for the VM's name.
	SMBIOSSerial string
	// Cores divides the vCPUs into sockets.
	Cores x86.CoresPerSocket
	// COM2 adds the second serial port.
	COM2 bool
	// VirtioConsole adds a virtio console (hvc0 in Linux) beside the first serial port.
	VirtioConsole bool
	// Vsock adds sockets between the guest and the node.
	Vsock bool
	// Agent adds the port for qemu-guest-agent.
	Agent bool
	// DebugExit adds the debug console, and the port and MMIO window by which test guests exit.
	DebugExit bool

	// The remaining options need a Q35.

	// Firmware boots the VM instead of a kernel, if it has a Kind.
	Firmware Firmware
	// LocalClock preserves the time that the guest sets in the RTC across a power-off. Until the guest
	// has set it, the RTC is ClockOffset ahead of UTC.
	LocalClock  bool
	ClockOffset time.Duration
	// HyperV adds Hyper-V's paravirtual interface, whose CPUID leaves precede KVM's.
	HyperV bool
	// TPM adds a TPM 2.0. It needs Firmware.
	TPM bool
	// Watchdog adds one.
	Watchdog WatchdogAction
}
