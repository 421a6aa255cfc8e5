package power

import (
	"cmp"
	"context"
	"time"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/version"
	"ringo/control/vm/vms"
	"ringo/hv"
	"ringo/node/vm"
)

const wasOff = "it was off already"

// StartShutdown starts a task that shuts a guest down. The task ends when the
// VM is off.
func (s *Manager) StartShutdown(u users.User, name string, o v1.GuestShutdown, pre version.Precondition) (*task.Task, error) {
	x, err := s.VMs.Lookup(name, pre)
	if err != nil {
		return nil, err
	}
	return s.Tasks.OfVM(name).ForceStart(u.Name, "shut down VM "+name, 0, func(ctx context.Context, t *task.Task) error {
		switch {
		case x.IsStarting():
			return cmp.Or[error](x.CheckNotElsewhere(), errcode.Conflict.New("the cluster is starting the VM "+name, "try again when it runs, or stop it"))
		case x.Here == nil:
			t.SetResult(wasOff)
			return nil
		}
		return s.turnOff(ctx, x.Here, func() error { return shutDown(ctx, t, x.Here, optionsOf(o, false)) })
	})
}

// StartReboot starts a task that shuts a guest down and starts it again, which applies its pending changes. The
// task ends when the VM is on again.
func (s *Manager) StartReboot(u users.User, name string, o v1.GuestShutdown, pre version.Precondition) (*task.Task, error) {
	v, err := s.poweredOn(name, pre)
	if err != nil {
		return nil, err
	}
	return s.Tasks.OfVM(name).Start(u.Name, "reboot VM "+name, 0, func(ctx context.Context, t *task.Task) error {
		return shutDown(ctx, t, v, optionsOf(o, true))
	})
}

func optionsOf(o v1.GuestShutdown, reboot bool) vm.ShutdownOptions {
	return vm.ShutdownOptions{Timeout: time.Duration(o.Timeout) * time.Second, Force: o.Force, Reboot: reboot}
}

// poweredOn returns the named VM, provided that it is running on this node and meets the precondition.
func (s *Manager) poweredOn(name string, pre version.Precondition) (*vm.VM, error) {
	x, err := s.VMs.Lookup(name, pre)
	if err != nil {
		return nil, err
	}
	if x.Here == nil || !vm.IsOn(x.Here.Status().State) {
		return nil, errNotOn(x)
	}
	return x.Here, nil
}

// errNotOn returns the error for a VM that is off, or is on another node.
func errNotOn(x *vms.Entry) error {
	return cmp.Or[error](x.CheckNotElsewhere(), errcode.Conflict.New("the VM "+x.Name+" is off", "start it first"))
}

func shutDown(ctx context.Context, t *task.Task, v *vm.VM, o vm.ShutdownOptions) error {
	wasOn := vm.IsOn(v.Status().State)
	request, err := v.BeginShutdown(o)
	if err != nil {
		return err
	}
	switch end, err := request.Wait(ctx); {
	case err != nil:
		return err
	case !wasOn:
		t.SetResult(wasOff)
	case end.Cause == hv.CauseStop:
		t.SetResult("the guest has not shut down, and was powered off")
	}
	return nil
}
