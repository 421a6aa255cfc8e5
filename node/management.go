package node

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"sync/atomic"

	"ringo/api/bundle"
	"ringo/node/storage"
	"ringo/storage/hydrate"
)

// Management has the services that a node can use only once it has keys. A node runs its VMs without them: a blank
// machine gets its keys when it is adopted, and no VM may depend on the start of the management API.
type Management struct {
	// TangClient returns the client with which encrypted pools reach a Tang server.
	TangClient func(origin *url.URL) *http.Client
	// OpenBackup opens a disk of a backup for a VM.
	OpenBackup storage.BackupOpener
	// RestoreSource reads the backups of live restores.
	RestoreSource storage.RestoreSource
	// Peers is nil if the node cannot be in a cluster.
	Peers Peers
}

// Peers answers the node's questions about the other members of its cluster.
type Peers interface {
	// RemoteUsers implements vm.RemoteUsers.
	RemoteUsers(ctx context.Context, volumes []string) (map[string][]string, error)
	// Contacts implements rollback.Env.Contacts.
	Contacts() []string
}

// Attach gives the node all services of its management at once.
func (n *Node) Attach(m Management) { n.management.current.Store(&m) }

// attachedManagement passes calls on to the node's Management. Each method also defines the answer before Attach.
type attachedManagement struct{ current atomic.Pointer[Management] }

// tangClient returns nil before Attach, so that no Tang server is asked.
func (a *attachedManagement) tangClient(origin *url.URL) *http.Client {
	m := a.current.Load()
	if m == nil {
		return nil
	}
	return m.TangClient(origin)
}

func (a *attachedManagement) openBackup(ctx context.Context, d bundle.Disk) (storage.BackupReader, error) {
	m := a.current.Load()
	if m == nil {
		return nil, errors.New("the node does not reach backup targets")
	}
	return m.OpenBackup(ctx, d)
}

// restoreSource fails before Attach, and the guest's read then waits.
func (a *attachedManagement) restoreSource(o storage.RestoreOrigin) (hydrate.Source, error) {
	m := a.current.Load()
	if m == nil || m.RestoreSource == nil {
		return nil, errors.New("the node does not reach backup targets")
	}
	return m.RestoreSource(o)
}

func (a *attachedManagement) remoteUsers(ctx context.Context, volumes []string) (map[string][]string, error) {
	m := a.current.Load()
	if m == nil || m.Peers == nil {
		return nil, nil
	}
	return m.Peers.RemoteUsers(ctx, volumes)
}

func (a *attachedManagement) contacts() []string {
	m := a.current.Load()
	if m == nil || m.Peers == nil {
		return nil
	}
	return m.Peers.Contacts()
}
