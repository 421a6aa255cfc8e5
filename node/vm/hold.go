package vm

import (
	"errors"
	"fmt"
	"slices"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/hv"
	"ringo/node/storage"
)

// Holder says what keeps a VM from running, for the errors of the operations that are refused meanwhile.
type Holder struct {
	doing string
	// remedy ends the hold. A holder without one is a task.
	remedy errcode.Remedy
}

// The tasks that hold a VM.
var (
	Cloning      = Holder{doing: "it is being cloned"}
	Snapshotting = Holder{doing: "a snapshot of it is being taken"}
	Reverting    = Holder{doing: "it is being reverted to a snapshot"}
	Exporting    = Holder{doing: "it is being backed up, replicated or exported"}
)

// ReadingFiles is the holder for a request that lists or downloads the files in a snapshot.
func ReadingFiles(vm, snapshot string) Holder {
	return Holder{doing: "the files in its snapshot " + snapshot + " are being read", remedy: remedy.CloseFiles.ForItem(vm, snapshot)}
}

// Refusal returns the error for an operation on a VM that the holder prevents. It matches kind, and has its code.
func (h Holder) Refusal(vm string, kind error) error {
	text := fmt.Sprintf("VM %s: %s", vm, h.doing)
	if h.remedy.Name == "" {
		return errcode.Restate(kind, text+"; wait for the end of that, or cancel the task")
	}
	return errcode.WithRemedy(errcode.Restate(kind, text), h.remedy)
}

// Hold keeps a stopped or paused VM from running, so that its disks can be copied, until release is called.
func (v *VM) Hold(by Holder) (release func(), err error) {
	// The holder is listed for longer than its job lasts, so that each refusal finds it.
	v.update(func(l *lifecycle) { l.holders = append(slices.Clip(l.holders), &by) })
	unlist := func() {
		v.update(func(l *lifecycle) {
			l.holders = slices.DeleteFunc(slices.Clone(l.holders), func(h *Holder) bool { return h == &by })
		})
	}
	if err := v.operate(v.beginCopying); err != nil {
		unlist()
		return nil, err
	}
	return func() {
		v.endJob(copying)
		unlist()
	}, nil
}

func (v *VM) beginCopying() error {
	if v.machine().State() == hv.StateRunning {
		return fmt.Errorf("VM %s: %w; shut it down or pause it first", v.Name(), ErrRunning)
	}
	if err := v.dropSecondariesIfOff(); err != nil {
		return err
	}
	err := v.beginJob(copying)
	if err == nil || errors.Is(err, ErrMovingDisk) || errors.Is(err, storage.ErrRestoring) || errors.Is(err, hv.ErrState) {
		return err
	}
	return fmt.Errorf("VM %s: %w", v.Name(), hv.ErrMoving)
}

// errHeld names the oldest holder of a VM.
func errHeld(v *VM) error {
	if holders := v.state().holders; len(holders) > 0 {
		return holders[0].Refusal(v.Name(), ErrCopying)
	}
	return fmt.Errorf("VM %s: %w; try again", v.Name(), ErrCopying) // it has just been released
}
