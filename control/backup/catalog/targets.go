package catalog

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/config/settings"
	"ringo/control/backup"
	"ringo/control/backup/repository"
	"ringo/control/backup/schedule"
	"ringo/control/backup/target"
	"ringo/control/cluster/peers"
	"ringo/control/configuration"
	"ringo/control/fault"
	"ringo/control/outbound"
	"ringo/control/secrets"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/vm/locate"
	"ringo/internal/background"
	"ringo/internal/limits"
	"ringo/memory/budget"
	"ringo/node"
	"ringo/node/log"
)

const (
	targetsList = "backup-targets"
	// targetTimeout bounds a request that waits for a target.
	targetTimeout = 50 * time.Second
	// listingHeap is the host memory for a listing of backups.
	listingHeap = 16 << 20
)

// Manager defines and opens the node's backup targets.
type Manager struct {
	Node        *node.Node
	Tasks       *task.Manager
	Heap        *budget.Account
	Log         *log.Source
	Cluster     *peers.Cluster
	Locator     *locate.Locator
	Scheduler   *schedule.Scheduler
	Definitions *configuration.Definitions
	Secrets     *secrets.Manager
	Dial        outbound.Dialer
	OpenStore   func(target.Config) (target.Store, error)
}

// Connection is an open repository together with its store, which Close releases.
type Connection struct {
	*repository.Repository
	name  string
	store target.Store
}

// Close ends the connections.
func (t *Connection) Close() { t.store.Close() }

// List returns the definitions.
func (s *Manager) List() (all []v1.BackupTarget) {
	for _, t := range s.Node.Config.Bundle().BackupTargets {
		all = append(all, v1.BackupTarget{
			Name: t.Name, URL: t.URL, Secret: t.Secret, Key: t.Key, Region: t.Region, HostKey: t.HostKey, CA: t.CA, Proxy: t.Proxy, Lock: FormatTime(t.Lock),
		})
	}
	return all
}

// Put adds or replaces a target that this node can open with its recovery key. It makes a repository in an
// empty one.
func (s *Manager) Put(ctx context.Context, u users.User, name string, given v1.BackupTarget) (v1.Applied, error) {
	var t any = given
	if given.Secret == "" { // omit the key: ringo.yaml rejects an empty secret name
		t = struct {
			v1.BackupTarget
			Secret string `json:"secret,omitempty"`
		}{BackupTarget: given}
	}
	b, err := s.Definitions.Preview(func(tree *settings.Tree) error { return configuration.PutValue(tree, targetsList, name, t) })
	if err != nil {
		return v1.Applied{}, err
	}
	limited, cancel := context.WithTimeout(ctx, targetTimeout)
	defer cancel()
	open, err := s.connect(limited, b.BackupTarget(name), repository.OpenOrCreate)
	if err != nil {
		return v1.Applied{}, Explain(name, err)
	}
	err = s.checkKeepsRestores(limited, b.BackupTarget(name), open)
	open.Close()
	if err != nil {
		return v1.Applied{}, err
	}
	done, err := s.Definitions.Put(ctx, u, targetsList, name, t)
	if err == nil {
		s.Scheduler.Opened(context.WithoutCancel(ctx), name, open.Owner())
	}
	return done, err
}

// Delete removes the definition of a target. Its backups stay.
func (s *Manager) Delete(ctx context.Context, u users.User, name string) (v1.Applied, error) {
	if all := s.restoredFrom(ctx, name); len(all) > 0 {
		return v1.Applied{}, errRestoring(all[0], "the target "+name)
	}
	return s.Definitions.Delete(ctx, u, targetsList, name)
}

type opener func(context.Context, target.Store, string) (*repository.Repository, error)

// Open connects to a target of ringo.yaml. The caller closes it.
func (s *Manager) Open(ctx context.Context, name string, how opener) (*Connection, error) {
	t := s.Node.Config.Bundle().BackupTarget(name)
	if t == nil {
		return nil, errcode.NotFound.Suggest("there is no backup target "+limits.Quote(name), remedy.ListBackupTargets)
	}
	return s.connect(ctx, t, how)
}

func (s *Manager) connect(ctx context.Context, t *bundle.BackupTarget, how opener) (_ *Connection, err error) {
	secret, dial := "", s.Dial
	if t.Secret != "" {
		if secret, err = s.Secrets.Value(t.Secret); err != nil {
			return nil, err
		}
	}
	if nas, err := s.Node.Shares.Config(t.URL, ""); err == nil && t.Proxy == "" {
		dial = nas.Dial
	}
	if dial != nil && !strings.HasPrefix(t.URL, "nfs:") { // the NFS client needs the bare TCP connection, and does no encryption
		dial = inBackground(dial)
	}
	key, err := s.Secrets.Value(t.Key)
	if err != nil {
		return nil, err
	}
	if err := repository.CheckKey(key); err != nil {
		return nil, errcode.Conflict.Suggest(fmt.Sprintf("secret %s: %v", t.Key, err), remedy.MakeBackupKey)
	}
	store, err := s.OpenStore(target.Config{
		URL: t.URL, Secret: secret, Region: t.Region, HostKey: t.HostKey, Lock: t.Lock, Outbound: outbound.Config{Dial: dial, CA: t.CA, Proxy: t.Proxy},
	})
	if err != nil {
		return nil, err
	}
	r, err := how(ctx, store, key)
	if err != nil {
		store.Close()
		return nil, err
	}
	return &Connection{r, t.Name, store}, nil
}

// Explain prefixes an error with the name of the target, and gives it an error code and advice.
func Explain(name string, err error) error {
	if err == nil {
		return nil
	}
	prefix := "backup target " + name + ": "
	text := prefix + advice.Text(err)
	switch {
	case errors.Is(err, target.ErrNoHostKey):
		return errcode.About("backup target "+name, err)
	case fault.HasCode(err):
		return err
	case errors.Is(err, backup.ErrNotFound):
		// The new error drops the attached remedy, which is meant for a PC that has the target's credentials.
		return errcode.NotFound.Suggest(prefix+err.Error(), remedy.ListBackupsOfTarget.For(name))
	case errors.Is(err, repository.ErrWrongKey):
		return errcode.Conflict.New(text, "give the recovery key with which the target was first added")
	case errors.Is(err, backup.ErrKept):
		return errcode.Conflict.Errorf("%s%w", prefix, err)
	case errors.Is(err, repository.ErrHeld):
		return errcode.InUse.Suggest(text, remedy.BreakHolds)
	case errors.Is(err, backup.ErrDamaged):
		return errcode.Conflict.New(text, "choose another backup")
	case errors.Is(err, context.DeadlineExceeded):
		return errcode.Timeout.New(text, "")
	}
	return errcode.PeerFailed.New(text, "")
}

// query calls f with an open target, within the time and the memory of a request.
func (s *Manager) query(ctx context.Context, name string, f func(context.Context, *Connection) error) error {
	if err := fault.Reserve(s.Heap, listingHeap, "a list of backups"); err != nil {
		return err
	}
	defer s.Heap.Give(listingHeap)
	ctx, cancel := context.WithTimeout(ctx, targetTimeout)
	defer cancel()
	t, err := s.Open(ctx, name, repository.Open)
	if err == nil {
		defer t.Close()
		err = f(ctx, t)
	}
	return Explain(name, err)
}

// FormatTime formats a duration for ringo.yaml, in the largest unit that divides it. It returns "" for 0.
func FormatTime(d time.Duration) string {
	switch {
	case d == 0:
		return ""
	case d%(24*time.Hour) == 0:
		return fmt.Sprintf("%dd", d/(24*time.Hour))
	case d%time.Hour == 0:
		return fmt.Sprintf("%dh", d/time.Hour)
	case d%time.Minute == 0:
		return fmt.Sprintf("%dm", d/time.Minute)
	}
	return d.String()
}

// inBackground wraps a dialer so that transfers on its connections run as background work.
func inBackground(dial outbound.Dialer) outbound.Dialer {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return background.Conn(c), nil
	}
}
