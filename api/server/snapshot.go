package server

import (
	"context"
	"fmt"
	"net/http"

	"ringo/api/v1"
	"ringo/node/snapshot"
)

// SnapshotName is the input of operations on one snapshot.
type SnapshotName struct {
	Named
	Snapshot string `path:"snapshot" maxLength:"63"`
}

func (s *Server) snapshotRoutes(r *routes) {
	const all = "/v1/vms/{name}/snapshots"
	const one = all + "/{snapshot}"
	add(r, v1.RoleView, operation(http.MethodGet, all, "list-snapshots", "List the snapshots of a VM, the oldest first"),
		func(_ context.Context, in *Named) (*body[[]v1.Snapshot], error) {
			list, err := s.cfg.Node.Snapshots.List(in.Name)
			b := &body[[]v1.Snapshot]{Body: []v1.Snapshot{}}
			for _, x := range list {
				b.Body = append(b.Body, v1.Snapshot{Name: x.Name, Made: x.Made, Memory: x.Memory, Takes: x.Takes})
			}
			return b, err
		})
	take := operation(http.MethodPost, all, "take-snapshot", "Keep what a VM is now: its definition, its disks, and its memory if it is on")
	take.DefaultStatus = http.StatusAccepted
	add(r, v1.RoleOperate, take, func(ctx context.Context, in *struct {
		Named
		Body v1.NewSnapshot
	}) (*body[v1.Task], error) {
		v, err := s.cfg.Node.VMs.Find(in.Name)
		if err != nil {
			return nil, err
		}
		total := v.Definition().Memory
		return taskBody(s.tasks.begin(whoIs(ctx), fmt.Sprintf("snapshot %s of VM %s", in.Body.Name, in.Name), total, func(ctx context.Context, t *task) error {
			defer s.changed("volumes")
			return s.cfg.Node.Snapshots.Take(ctx, in.Name, in.Body.Name, snapshot.Options{
				DisksOnly: in.Body.DisksOnly, Progress: func(done uint64) { t.progress(done, max(done, total)) },
			})
		}))
	})
	revert := operation(http.MethodPost, one+"/revert", "revert-vm", "Make a VM what it was at a snapshot; what it is now is lost")
	revert.DefaultStatus = http.StatusAccepted
	add(r, v1.RoleAdminister, revert, func(ctx context.Context, in *SnapshotName) (*body[v1.Task], error) {
		if _, err := s.cfg.Node.VMs.Find(in.Name); err != nil {
			return nil, err
		}
		return taskBody(s.tasks.begin(whoIs(ctx), fmt.Sprintf("VM %s back to snapshot %s", in.Name, in.Snapshot), 0, func(ctx context.Context, t *task) error {
			defer s.changed("volumes")
			return s.cfg.Node.Snapshots.Revert(ctx, in.Name, in.Snapshot, func(done uint64) { t.progress(done, done) })
		}))
	})
	add(r, v1.RoleAdminister, operation(http.MethodPost, all+"/adopt", "adopt-snapshots", "Give a VM the snapshots of earlier VMs of its name"),
		func(_ context.Context, in *Named) (*nothing, error) {
			defer s.changed("volumes")
			return nil, s.cfg.Node.Snapshots.Adopt(in.Name)
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, one, "delete-snapshot", "Forget a snapshot; the VM stays as it is"),
		func(_ context.Context, in *SnapshotName) (*nothing, error) {
			defer s.changed("volumes")
			return nil, s.cfg.Node.Snapshots.Delete(in.Name, in.Snapshot)
		})
}
