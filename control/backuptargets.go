package control

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/config/settings"
	"ringo/control/backup"
	"ringo/control/backup/repository"
	"ringo/control/backup/target"
	"ringo/control/backupjob"
	"ringo/control/fault"
	"ringo/control/outbound"
	"ringo/control/task"
	"ringo/internal/limits"
)

const (
	targetsList = "backup-targets"
	// targetTimeout bounds a request that waits for a target.
	targetTimeout = 50 * time.Second
	// listingHeap is the host memory for a listing of backups.
	listingHeap = 16 << 20
)

// BackupTargets are the places of the node's backups.
type BackupTargets struct {
	*env
	secrets     *Secrets
	definitions *Definitions
	jobs        *backupjob.Scheduler
	dial        outbound.Dialer
	openStore   func(target.Config) (target.Store, error)
}

// openTarget is a repository with its connections.
type openTarget struct {
	*repository.Repository
	name  string
	store target.Store
}

func (t *openTarget) Close() { t.store.Close() }

// List returns the definitions.
func (s *BackupTargets) List() (all []v1.BackupTarget) {
	for _, t := range s.node.Config.Bundle().BackupTargets {
		all = append(all, v1.BackupTarget{
			Name: t.Name, URL: t.URL, Secret: t.Secret, Key: t.Key, Region: t.Region, HostKey: t.HostKey, CA: t.CA, Proxy: t.Proxy, Lock: formatTime(t.Lock),
		})
	}
	return all
}

// Put adds or replaces a target that this node can open with its recovery key. It makes a repository in an
// empty one.
func (s *BackupTargets) Put(ctx context.Context, u User, name string, t v1.BackupTarget) (v1.Applied, error) {
	b, err := s.definitions.preview(func(tree *settings.Tree) error { return putValue(tree, targetsList, name, t) })
	if err != nil {
		return v1.Applied{}, err
	}
	limited, cancel := context.WithTimeout(ctx, targetTimeout)
	defer cancel()
	open, err := s.connect(limited, b.BackupTarget(name), repository.OpenOrCreate)
	if err != nil {
		return v1.Applied{}, explainTarget(name, err)
	}
	open.Close()
	done, err := s.definitions.Put(ctx, u, targetsList, name, t)
	if err == nil {
		s.jobs.Opened(context.WithoutCancel(ctx), name, open.Owner())
	}
	return done, err
}

// Delete removes the definition of a target. Its backups stay.
func (s *BackupTargets) Delete(ctx context.Context, u User, name string) (v1.Applied, error) {
	return s.definitions.Delete(ctx, u, targetsList, name)
}

// needing names the targets that need a secret.
func (s *BackupTargets) needing(secret string) (all []string) {
	for _, t := range s.node.Config.Bundle().BackupTargets {
		if t.Secret == secret || t.Key == secret {
			all = append(all, "backup target "+t.Name)
		}
	}
	return all
}

type opener func(context.Context, target.Store, string) (*repository.Repository, error)

// open connects to a target of ringo.yaml. The caller closes it.
func (s *BackupTargets) open(ctx context.Context, name string, how opener) (*openTarget, error) {
	t := s.node.Config.Bundle().BackupTarget(name)
	if t == nil {
		return nil, fault.New(fault.NotFound, "there is no backup target "+limits.Quote(name), "ringoctl backup target list shows them")
	}
	return s.connect(ctx, t, how)
}

func (s *BackupTargets) connect(ctx context.Context, t *bundle.BackupTarget, how opener) (*openTarget, error) {
	secret, err := s.secrets.Value(t.Secret)
	if err != nil {
		return nil, err
	}
	key, err := s.secrets.Value(t.Key)
	if err != nil {
		return nil, err
	}
	if err := repository.CheckKey(key); err != nil {
		return nil, fault.New(fault.Conflict, fmt.Sprintf("secret %s: %v", t.Key, err), "ringoctl backup key makes one")
	}
	store, err := s.openStore(target.Config{
		URL: t.URL, Secret: secret, Region: t.Region, HostKey: t.HostKey, Lock: t.Lock, Outbound: outbound.Config{Dial: s.dial, CA: t.CA, Proxy: t.Proxy},
	})
	if err != nil {
		return nil, err
	}
	r, err := how(ctx, store, key)
	if err != nil {
		store.Close()
		return nil, err
	}
	return &openTarget{r, t.Name, store}, nil
}

// explainTarget gives a target's error its status.
func explainTarget(name string, err error) error {
	status, do := fault.PeerFailed, ""
	switch _, known := errors.AsType[*v1.Error](err); {
	case err == nil || known:
		return err
	case errors.Is(err, backup.ErrNotFound):
		status, do = fault.NotFound, "see ringoctl backup list --target "+name
		if e, ok := errors.AsType[*backup.NotFoundError](err); ok { // its own advice is for a PC that has the credentials
			err = fmt.Errorf("%w: %q", backup.ErrNotFound, e.ID)
		}
	case errors.Is(err, repository.ErrWrongKey):
		status, do = fault.Conflict, "give the recovery key with which the target was first added"
	case errors.Is(err, backup.ErrKept):
		status = fault.Conflict
	case errors.Is(err, backup.ErrDamaged):
		status, do = fault.Conflict, "choose another backup"
	case errors.Is(err, context.DeadlineExceeded):
		status = fault.Timeout
	}
	return fault.New(status, "backup target "+name+": "+err.Error(), do)
}

// query calls f with an open target, within the time and the memory of a request.
func (s *BackupTargets) query(ctx context.Context, name string, f func(context.Context, *openTarget) error) error {
	if err := fault.Reserve(s.local.Heap, listingHeap, "a list of backups"); err != nil {
		return err
	}
	defer s.local.Heap.Give(listingHeap)
	ctx, cancel := context.WithTimeout(ctx, targetTimeout)
	defer cancel()
	t, err := s.open(ctx, name, repository.Open)
	if err == nil {
		defer t.Close()
		err = f(ctx, t)
	}
	return explainTarget(name, err)
}

// startTask starts a task that needs more host memory than others.
func (e *env) startTask(u User, vm, what string, heap uint64, do task.Func) (*task.Task, error) {
	if err := fault.Reserve(e.local.Heap, heap, "the task"); err != nil {
		return nil, err
	}
	t, err := e.local.Tasks.OfVM(vm).Start(u.Name, what, 0, func(ctx context.Context, t *task.Task) error {
		defer e.local.Heap.Give(heap)
		return do(ctx, t)
	})
	if err != nil {
		e.local.Heap.Give(heap)
	}
	return t, err
}
