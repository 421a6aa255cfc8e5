package nucleus

import "sync/atomic"

// Guest is a vCPU as the nucleus schedules it: a fixed, pointer-free record in
// memory outside the Go heap, at the start of the backend's own per-vCPU
// memory. The goroutine that owns the vCPU calls Enter; the record then
// competes for a CPU in the guest class until its run function says that Go
// is needed.
//
// The run function of a backend is called on the nucleus's stack with
// interrupts disabled, the fake g, and no P. It obeys the rules of the fast
// path: no write barrier, allocation, map, interface conversion, defer, sync,
// VEX instruction. Host XMM registers are free; the guest's were saved by
// the backend's own exit stub, and the rest of the guest's vector state stays
// in the registers until the run function saves it, which it does before it
// returns any verdict.
type Guest struct {
	// Arg is for the backend.
	Arg uintptr
	// Weight is the share of the CPU against other guests; 100 is usual.
	Weight uint32
	// CapPercent is the cap of the guest's VM, in percent of one CPU; 0 is no limit.
	// SetShare changes it.
	CapPercent uint32
	// WakeTSC is the host TSC at which the run function wants to be called
	// again at the latest, whether the guest runs or is halted; 0 is never.
	// Only the run function, or the owner outside Enter, writes it.
	WakeTSC uint64
	// RunTicks is TSC ticks spent in the run function, guest time included. The
	// run function adds them up; shares are measured by it.
	RunTicks uint64

	state  atomic.Uint32 // guestIdle and so on
	kicked atomic.Uint32 // a wake-up came that the run function has not seen
	cpu    atomic.Uint32 // CPU that runs it, or ran it last
	thread uint32        // thread inside Enter
	vtime  uint64        // weighted run time in ticks, for fairness
	next   uintptr       // *Guest behind it in a CPU's queue
	// expected is 1 if it waits for an idle CPU that is about to take it.
	expected uint32
	owed     uint32 // 1 in a turn that it got because it had waited: starvation.go

	// waits is the TSC since when it has waited for a turn, or 0, and waitRun what
	// RunTicks were then.
	waits   atomic.Uint64
	waitRun uint64
	clamped uint64 // TSC when vtime was last compared with the others'

	capStart uint64 // TSC when the current period of its cap began; 0 before the first
	capUsed  uint64 // ticks that it ran in that period
	// slowUntil is the TSC until which it rests because of Slow, or 0.
	slowUntil uint64

	left hostTime // for what the host does until the next entry

	halts   uint32 // 1 if it has halted in a quick entry, which the patient one goes on with
	resumes uint32 // 1 if the monitor interrupted a quick entry, which goes on
	turns   uint32 // of quickMicros since the last patient entry
	yields  uint32 // 1 if its next patient entry is a directed yield

	capParts uint64 // vCPUs that have equal parts of CapPercent; 0 counts as 1

	// PollTicks is the time that CPUs have spun while it halted.
	PollTicks  atomic.Uint64
	quickSince uint64        // TSC of the first quick entry since the last patient one
	haltPoll   uint64        // ticks that a CPU spins at its next halt
	pollAt     uint64        // TSC at which its thread polls a queue next, or 0: EnterPolling
	interrupts atomic.Uint32 // of device models since its CPU last looked: coalesce.go
	early      earlyHalt

	pin         uint32 // the only CPU that may run it, plus 1; 0 is any: pinned.go
	capPaid     uint64 // ticks that were taken off capUsed
	reservation reservation
}

// Arm sets the CPU's timer so that the run function is called at WakeTSC at
// the latest. The run function calls it when it has moved WakeTSC and goes on;
// after a verdict the nucleus does it by itself. Nucleus code only.
func (g *Guest) Arm() {
	if g.WakeTSC != 0 {
		thisCPU().armBy(g.WakeTSC)
	}
}

// TimerDue is the TSC at which this CPU's timer interrupts next, 0 for never. The
// time may have passed, with the interrupt not yet taken. Nucleus code only.
func TimerDue() uint64 { return thisCPU().armed }

// Verdict is a run function's request to the scheduler.
type Verdict uint32

const (
	// VerdictExit returns from Enter: an exit needs Go.
	VerdictExit Verdict = iota
	// VerdictPreempt keeps the guest runnable: something else is due here, as
	// PreemptOn said.
	VerdictPreempt
	// VerdictHalt blocks the guest until Wake or until WakeTSC has passed. A
	// Wake since the last call of Seen is not lost: the nucleus looks again.
	VerdictHalt
	// VerdictYield gives the CPU to another guest, if one waits (PAUSE).
	VerdictYield
)
