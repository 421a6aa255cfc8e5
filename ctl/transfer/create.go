package transfer

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"ringo/api/client"
	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/control/backup"
)

// Run has an engine back up its VM through a client of the node that has it.
func Run(ctx context.Context, c *client.Client, e backup.Engine) (*backup.Backup, error) {
	v, err := c.VMs().Get(ctx, e.VM)
	if err != nil {
		return nil, err
	}
	e.Identity = v.Identity()
	e.From = source{c, backup.SubjectOf(&v).Ref().Selector()}
	b, err := e.Run(ctx)
	if _, resumable := errors.AsType[*backup.ResumableError](err); resumable {
		err = fmt.Errorf("%w\nthe same command goes on from here", err)
	}
	return b, err
}

// source is a backup.Source over the API.
type source struct {
	client *client.Client
	vm     string // a selector, so that the backup outlasts a rename
}

func (s source) Open(ctx context.Context, n v1.NewExport) (v1.Export, error) {
	x, err := Open(ctx, s.client, s.vm, n)
	if n.Resume.Name != "" && status(err) == http.StatusNotFound {
		err = backup.ErrSnapshotGone
	}
	return x, err
}

func (s source) Close(ctx context.Context, export string) error {
	return s.client.Exports().Close(ctx, s.vm, export)
}

func (s source) Read(ctx context.Context, export string, d v1.ExportDisk, from uint64, changes bool, write backup.WriteFunc) error {
	return s.client.Exports().Download(ctx, s.vm, export, d, from, changes, write)
}

func (s source) Snapshots(ctx context.Context) (names []string, err error) {
	all, err := s.client.Snapshots().List(ctx, s.vm)
	for _, snapshot := range all {
		names = append(names, snapshot.Name)
	}
	return names, err
}

func (s source) DeleteSnapshot(ctx context.Context, name string) error {
	return s.client.Snapshots().Delete(ctx, s.vm, name)
}

// Open is Exports.Open, with an error for a node that is too old.
func Open(ctx context.Context, c *client.Client, vm string, n v1.NewExport) (v1.Export, error) {
	x, err := c.Exports().Open(ctx, vm, n)
	return x, ExplainOld(err)
}

// Close ends an export, also after Ctrl-C.
func Close(ctx context.Context, c *client.Client, vm string, x *v1.Export) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), backup.CloseTime)
	defer cancel()
	return c.Exports().Close(ctx, vm, x.ID)
}

// ExplainOld replaces the answer of a node that lacks a route.
func ExplainOld(err error) error {
	if v1.CodeOf(err) == errcode.NoRoute {
		return errors.New("the node runs a version of Ringo without backups and exports; update it first")
	}
	return err
}

// status returns the HTTP status of a node's error, or 0 for any other error.
func status(err error) int {
	if e, ok := errors.AsType[*v1.Error](err); ok {
		return e.Status
	}
	return 0
}
