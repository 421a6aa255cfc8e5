package vm

import "time"

// phase is a VM's power state as far as the node has acted on it. It trails hv.State: a guest
// that has powered off is running until the node has applied its on-poweroff policy.
type phase uint8

const (
	stopped      phase = iota // also a crashed VM that is kept for inspection
	restarting                // a timer will start it
	running                   // or paused
	shuttingDown              // its power button was pressed, and it stays stopped afterwards
)

// event moves a VM from one phase to the next.
type event uint8

const (
	started event = iota // by a start, a live migration or a revert
	shutdownAsked
	wasReset
	ended
	restartScheduled
	restartCanceled // also when it is due
)

// transitions lists the allowed transitions. A VM can start again before its end was noticed.
var transitions = map[phase]map[event]phase{
	stopped:      {started: running, restartScheduled: restarting},
	restarting:   {started: running, restartScheduled: restarting, restartCanceled: stopped},
	running:      {started: running, ended: stopped, shutdownAsked: shuttingDown},
	shuttingDown: {started: running, ended: stopped, shutdownAsked: shuttingDown, wasReset: running},
}

// job is a long operation with exclusive use of a VM. The VM cannot be started during a job, but it
// can stop.
type job uint8

const (
	noJob      job = iota
	copying        // a Holder reads or reverts its disks; several of these may overlap
	outgoing       // it is the source of a live migration, or of a snapshot while it runs
	incoming       // it is the destination of a live migration, or of a revert with memory
	inDoubt        // its migration has ended with a restart of either node, and the outcome is not known
	movingDisk     // one of its disks moves to another backend
	switching      // HA is turned on or off while it is on
	renaming       // it gets another name
	reopening      // a live restart has kept it, and its disks are not all open yet
)

// lifecycle is the state machine of a VM. VM.mu guards it.
type lifecycle struct {
	phase     phase
	job       job
	copies    int  // the number of overlapping copies, while job is copying
	leaving   bool // the outgoing job is the migration of a local VM; see Outgoing.LockDefinition
	fromPeer  bool // the incoming job is a live migration, whose source has the shared disks
	transfer  liveTransfer
	reverting bool
	deleted   bool // set before the deletion is stored, and cleared again if that fails

	holders   []*Holder   // see VM.Hold; replaced, never changed in place
	resuming  *resumption // nil unless it starts from a saved state
	kept      *Kept       // nil unless it is being restored after a live restart, or is reopening
	primaries []*Primary  // one for each secondary; replaced, never changed in place

	migratingTo string    // see VM.MarkMigrating
	bootedAt    time.Time // when the present run began on another node; zero if it began here

	starts, ends uint64
	startedAt    time.Time
	restart      *restart // set exactly while the phase is restarting
}

// restart is a start that is scheduled.
type restart struct {
	at    time.Time
	timer *time.Timer
}

// fire applies an event, and reports whether the phase allows it.
func (l *lifecycle) fire(e event) bool {
	next, ok := transitions[l.phase][e]
	if !ok {
		return false
	}
	if l.restart != nil {
		l.restart.timer.Stop()
		l.restart = nil
	}
	l.phase = next
	if e == started {
		l.starts++
		l.startedAt = time.Now()
		l.bootedAt = time.Time{}
	}
	return true
}

// begin starts a job. If another one is in progress, it returns that one.
func (l *lifecycle) begin(j job) (busy job) {
	if l.job != noJob && (l.job != copying || j != copying) {
		return l.job
	}
	l.job = j
	if j == copying {
		l.copies++
	}
	return noJob
}

// end finishes a job, if it is the current one.
func (l *lifecycle) end(j job) {
	if l.job != j {
		return
	}
	if j == copying {
		l.copies--
		if l.copies > 0 {
			return
		}
	}
	l.job, l.leaving, l.fromPeer = noJob, false, false
}
