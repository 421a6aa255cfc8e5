package migration

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"ringo/hv/migrate"
	"ringo/internal/wait"
	"ringo/node/errdefs"
	"ringo/node/store"
	"ringo/node/vm"
)

const (
	// askTime is the timeout of a question to the destination, and the pause before the next one.
	askTime = 2 * time.Second
	// ackPause is the longest pause between two attempts to send an ack.
	ackPause = time.Minute
)

// ask opens a connection for one question.
func ask(dial Dialer, question func(io.ReadWriter) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), askTime)
	defer cancel()
	conn, err := dial(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	return question(conn)
}

// resolveInDoubt asks the destination whether the VM runs there. It returns with an answer, with
// migrate.ErrForgotten, or when this node powers off and the VM, which may be nil, has stopped. Without
// an answer the VM must not run here.
func (m *Manager) resolveInDoubt(v *vm.VM, dial Dialer, r *store.Migration) (runs bool, err error) {
	for logged := false; ; logged = true {
		err := ask(dial, func(conn io.ReadWriter) (err error) {
			runs, err = migrate.Ask(conn, r.ID, migrate.Target{Name: r.Node, Stateless: r.Stateless})
			return err
		})
		if err == nil {
			return runs, nil
		}
		if errors.Is(err, migrate.ErrForgotten) {
			err = fmt.Errorf("VM %s: stays off: %w; its volumes on %s may be newer. Delete it, and define it again with the volumes of either node", r.VM, err, r.Address)
			m.env.Log.Errorf("%v", err)
			return false, err
		}
		if !logged {
			m.env.Log.Warnf("VM %s: %s does not say whether it runs there, and is asked again until it does: %v", r.VM, r.Address, err)
		}
		if m.env.Life.Err() != nil && (v == nil || !vm.IsOn(v.Machine().State())) {
			return false, fmt.Errorf("%w: it is not known whether VM %s runs on %s", errdefs.ErrClosing, r.VM, r.Address)
		}
		time.Sleep(askTime)
	}
}

// leaveInDoubt powers off a VM whose disks may be newer than its memory, and keeps it from starting,
// as a restart of this node would.
func (m *Manager) leaveInDoubt(v *vm.VM, out outgoing) error {
	if err := v.Stop(); err != nil && vm.IsOn(v.Machine().State()) {
		return err
	}
	m.env.VMs.MarkInDoubt(v)
	return out.Abort()
}

// cleanupSource deletes a VM that runs at its destination, with its volumes. v and out may be nil.
// After an error, the rest is deleted at the node's next start.
func (m *Manager) cleanupSource(v *vm.VM, out outgoing, dial Dialer, r *store.Migration) error {
	known, err := m.records.SetStage(r.ID, store.Committed)
	if out != nil {
		err = errors.Join(err, out.Commit(r.Address))
	}
	m.env.Log.Infof("VM %s: runs on %s now", r.VM, r.Address)
	if v != nil {
		if failed := m.env.Editor.Delete(r.VM, store.Any); !errors.Is(failed, errdefs.ErrNoVM) {
			err = errors.Join(err, failed)
		}
	}
	if known {
		err = errors.Join(err, m.deleteVolumes(r))
	}
	if err != nil {
		return err
	}
	if _, err := m.records.SetStage(r.ID, store.CleanedUp); err != nil {
		return err
	}
	go m.ack(dial, r)
	return nil
}

// deleteVolumes deletes the volumes of a VM that is not on this node, except the ones that another VM uses.
func (m *Manager) deleteVolumes(r *store.Migration) error {
	users := m.env.VMs.VolumeUsers()
	return m.env.Pools.DeleteVolumes(slices.DeleteFunc(slices.Clone(r.Volumes), func(volume string) bool {
		return slices.ContainsFunc(users[volume], func(user string) bool { return user != r.VM })
	}))
}

// ack lets the destination delete its record.
func (m *Manager) ack(dial Dialer, r *store.Migration) {
	for pause := askTime; ; pause = min(2*pause, ackPause) {
		if ask(dial, func(conn io.ReadWriter) error { return migrate.Forget(conn, r.ID, r.Node) }) == nil {
			_ = m.records.DeleteMigration(r.ID) // else the ack is sent again after a restart
			return
		}
		if !wait.Sleep(m.env.Life, pause) {
			return
		}
	}
}

// Recover continues the migrations that the node's last run has left, as far as it can without the network. It is
// called before any VM starts. The store has already dropped the definitions of the VMs that are not here.
func (m *Manager) Recover() {
	for _, stage := range []store.Stage{store.Receiving, store.Committed} {
		for _, r := range m.records.Migrations(stage) {
			err := m.deleteVolumes(&r)
			if err == nil && stage == store.Receiving {
				err = m.records.DeleteMigration(r.ID)
			} else if err == nil {
				_, err = m.records.SetStage(r.ID, store.CleanedUp)
			}
			if err != nil {
				m.env.Log.Errorf("VM %s: is not on this node, and something of it is left: %v", r.VM, err)
			}
		}
	}
	for _, r := range m.records.Migrations(store.Received) {
		m.target.MarkActivated(r.ID)
	}
	for _, r := range m.records.Migrations(store.InDoubt) {
		if v, err := m.env.VMs.Find(r.VM); err == nil {
			m.env.VMs.MarkInDoubt(v)
			m.env.Log.Warnf("VM %s: its migration to %s is in doubt after this node's restart; it starts here when that node has said that it does not run there", r.VM, r.Address)
		}
	}
}

// FollowUp continues the migrations whose recovery needs another node. Only its first call counts.
func (m *Manager) FollowUp(dialer func(address string) Dialer) {
	m.followUp.Do(func() {
		for _, r := range m.records.Migrations(store.InDoubt) {
			go m.recoverInDoubt(dialer(r.Address), &r)
		}
		for _, r := range m.records.Migrations(store.CleanedUp) {
			go m.ack(dialer(r.Address), &r)
		}
	})
}

// recoverInDoubt deletes a VM that runs at its destination, and lets any other start here.
func (m *Manager) recoverInDoubt(dial Dialer, r *store.Migration) {
	defer m.env.Log.Recover("the search for VM " + r.VM)
	runs, err := m.resolveInDoubt(nil, dial, r)
	if err != nil {
		return
	}
	v, _ := m.env.VMs.Find(r.VM)
	if runs {
		err = m.cleanupSource(v, nil, dial, r)
	} else {
		err = m.records.DeleteMigration(r.ID)
		if v != nil {
			err = errors.Join(err, m.env.VMs.ClearInDoubt(v))
		}
	}
	if err != nil {
		m.env.Log.Errorf("VM %s: %v", r.VM, err)
	}
}
