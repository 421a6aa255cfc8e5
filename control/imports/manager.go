package imports

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"ringo/api/advice"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/imports/vmsource"
	"ringo/control/imports/vsphere"
	"ringo/control/outbound"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/vm/define"
	"ringo/control/vm/power"
	"ringo/internal/limits"
	"ringo/internal/release"
	"ringo/memory/budget"
	"ringo/node"
	"ringo/storage/diskimage"
)

const (
	// sourceBytes is the host memory reserved for a source's responses, descriptors and open files.
	sourceBytes = 16 << 20
	// planTime is how long a request may spend reading a source. It is shorter than the timeouts of clients and
	// other nodes.
	planTime = 50 * time.Second
)

// Manager runs a node's imports. It is safe for concurrent use.
type Manager struct {
	Node      *node.Node
	Tasks     *task.Manager
	Heap      *budget.Account
	Editor    *define.Editor
	Power     *power.Manager
	Snapshots *Snapshots
	Dial      outbound.Dialer

	running sync.Map // the names of the VMs that are being imported
}

// source is an open vmsource.Source.
type source struct {
	vmsource.Source
	server *vmsource.Server // nil on a share
	close  func()
}

func connect(ctx context.Context, dial outbound.Dialer, s v1.VSphere) (*vsphere.Session, error) {
	c := vsphere.Config{Host: s.Host, User: s.User, Password: s.Password, Thumbprint: s.Thumbprint, Dial: dial, AnswerBytes: limits.VSphereNodeAnswer}
	if len(s.Password) > v1.MaxSecret { // checked here because the schema's error would quote the password
		return nil, fault.Field("password", "it has more than %d bytes", v1.MaxSecret)
	} else if s.CA != "" && s.Thumbprint != "" {
		return nil, fault.Field("thumbprint", "give either this or ca")
	} else if s.CA != "" {
		c.CA = []byte(s.CA)
	}
	return vsphere.Connect(ctx, c)
}

// withErrorCode adds an error code to a source's error, unless it already has one.
func withErrorCode(err error) error {
	if err == nil || fault.HasCode(err) {
		return err
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return errcode.Timeout.New("the source has not answered in time", "check the node's way to it")
	}
	return errcode.Conflict.New(advice.Text(err), "")
}

// withRequestLimits runs do, which reads a source for a request, within planTime and with
// sourceBytes reserved.
func (m *Manager) withRequestLimits(ctx context.Context, do func(context.Context) error) error {
	if err := fault.Reserve(m.Heap, sourceBytes, "the source of an import"); err != nil {
		return err
	}
	defer m.Heap.Give(sourceBytes)
	ctx, cancel := context.WithTimeout(ctx, planTime)
	defer cancel()
	return withErrorCode(do(ctx))
}

// Search lists the VMs on a vSphere server that match a pattern. An untrusted certificate is reported in the
// result, not as an error.
func (m *Manager) Search(ctx context.Context, q v1.VSphereSearch) (found v1.VSphereVMs, err error) {
	err = m.withRequestLimits(ctx, func(ctx context.Context) error {
		session, err := connect(ctx, m.Dial, q.VSphere)
		if untrusted, ok := errors.AsType[*vsphere.UntrustedError](err); ok {
			found.Untrusted = &v1.UntrustedCertificate{Thumbprint: untrusted.Thumbprint, Reason: fault.Text(untrusted.Reason.Error())}
			return nil
		} else if err != nil {
			return err
		}
		defer session.Close()
		entries, err := session.Find(ctx, q.Pattern)
		for _, e := range entries {
			found.VMs = append(found.VMs, v1.VSphereVM{Path: e.Path, Running: e.Running})
		}
		return err
	})
	return found, err
}

func checkRequest(n v1.NewImport) error {
	switch {
	case (n.VSphere == nil) == (n.Share == ""):
		return fault.Field("share", "give either this or vsphere")
	case n.VSphere == nil && (n.Warm || n.Shutdown):
		return fault.Field("share", "warm and shutdown are for vSphere; a VM on a share must be off")
	case n.SyncInterval != 0 && (!n.Warm || n.Shutdown):
		return fault.Field("sync-interval", "it needs warm without shutdown")
	case n.ShutdownTimeout != 0 && !n.Shutdown:
		return fault.Field("shutdown-timeout", "it needs shutdown")
	}
	return nil
}

func (m *Manager) open(ctx context.Context, n v1.NewImport) (*source, error) {
	if err := checkRequest(n); err != nil {
		return nil, err
	}
	if n.VSphere == nil {
		return m.openShare(ctx, n)
	}
	if n.Warm {
		if err := m.Node.Level().Require(release.Level04, "a warm import"); err != nil {
			return nil, fault.Describe("", err)
		}
	}
	session, err := connect(ctx, m.Dial, *n.VSphere)
	if err != nil {
		return nil, err
	}
	found, err := session.Find(ctx, n.Path)
	if err == nil && len(found) > 1 {
		err = fault.Field("path", "it matches %d VMs, and an import takes one", len(found))
	}
	if err != nil {
		session.Close()
		return nil, err
	}
	s := &vmsource.Server{Session: session, Host: n.VSphere.Host, Entry: found[0], Shutdown: n.Shutdown, Warm: n.Warm}
	return &source{s, s, func() {
		s.CloseFiles()
		session.Close()
	}}, nil
}

func (m *Manager) openShare(ctx context.Context, n v1.NewImport) (*source, error) {
	files, err := m.Node.Shares.Open(n.Share, "an import")
	if err != nil {
		return nil, fault.Describe("", err)
	}
	name := strings.Trim(n.Path, "/")
	if name == "" {
		name = "."
	}
	s, err := vmsource.Find(ctx, &vmsource.Share{FS: files}, name, n.Share+"/"+name)
	if err != nil {
		files.Close()
		return nil, err
	}
	return &source{s, nil, func() {
		s.CloseFiles()
		files.Close()
	}}, nil
}

// Plan describes a source VM. If the request has choices, Plan also checks whether the import would work. It
// changes nothing.
func (m *Manager) Plan(ctx context.Context, n v1.NewImport) (answer v1.ImportPlan, err error) {
	err = m.withRequestLimits(ctx, func(ctx context.Context) error {
		s, err := m.open(ctx, n)
		if err != nil {
			return err
		}
		defer s.close()
		p, err := m.plan(ctx, s, n, vmsource.Headers)
		if err == nil {
			answer = p.describe()
		}
		return err
	})
	return answer, err
}

func errRunning(name string) error {
	return errcode.Conflict.New("a VM named "+name+" is being imported already", "wait for that task, or choose another name")
}

// Start checks an import as Plan does, and starts its task.
func (m *Manager) Start(ctx context.Context, u users.User, n v1.NewImport) (*task.Task, error) {
	if n.Choices == nil {
		return nil, fault.Field("choices", "it is missing")
	}
	j := &job{Manager: m, user: u, request: n}
	err := m.withRequestLimits(ctx, func(ctx context.Context) (err error) {
		if j.source, err = m.open(ctx, n); err != nil {
			return err
		}
		if err = j.replan(ctx, vmsource.Headers); err != nil {
			j.source.close()
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	name := j.plan.Name
	if _, taken := m.running.LoadOrStore(name, true); taken {
		j.source.close()
		return nil, errRunning(name)
	}
	end := func() {
		j.source.close()
		m.running.Delete(name)
	}
	what := fmt.Sprintf("import %s from %s", name, n.Share)
	if n.VSphere != nil {
		what += n.VSphere.Host
	}
	t, err := m.Tasks.OfVM(name).StartReserving(u.Name, what, sourceBytes+diskimage.HeapBytes, func(ctx context.Context, t *task.Task) error {
		defer end()
		j.task = t
		return j.run(ctx)
	})
	if err != nil {
		end()
	}
	return t, err
}
