package server

import (
	"context"
	"net/http"
	"strings"

	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/control"
	"ringo/frontend/server/auth"
)

// VolumeName is the input of operations on one volume.
type VolumeName struct {
	Pool   string `path:"pool" maxLength:"63"`
	Volume string `path:"volume" maxLength:"63"`
}

func (v *VolumeName) full() string { return v.Pool + "/" + v.Volume }

type volumeBody[T any] struct {
	VolumeName
	Body T
}

type volumeChange[T any] struct {
	VolumeName
	Change
	Body T
}

const volumePath = "/v1/volumes/{pool}/{volume}"

// locateVolume adds to the error of an operation on a volume which node has that volume. It returns other errors as they are.
func (r *routes) locateVolume(ctx context.Context, path string, in any, err error) error {
	v, ok := in.(interface{ full() string })
	if !ok || !strings.HasPrefix(path, volumePath) || auth.From(ctx).Forwarded {
		return err
	}
	return r.server.control.Lists.ExplainAbsence(ctx, userOf(ctx), v.full(), err)
}

func volumeRoutes(r *routes, c *control.Control) {
	// after answers with a volume, unless its change has failed.
	after := func(full string, err error) (*body[v1.Volume], error) {
		if err != nil {
			return nil, err
		}
		return bodyOf(c.Volumes.Find(full))
	}
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/volumes", "list-volumes", "List the volumes of the node's pools, or of all pools in its cluster"),
		func(ctx context.Context, in *struct {
			Content string `query:"content" enum:"iso" doc:"iso: only those that are in a CD drive, or are unused and known to hold an ISO image"`
			Probe   bool   `query:"probe" doc:"with content, for an administrator: first read the unused volumes to find that out"`
			Cluster bool   `query:"cluster" doc:"include the other members; the header Ringo-Missing names those that do not answer"`
			Local   bool   `query:"local" doc:"leave out the cluster pools"`
		}) (*body[[]v1.Volume], error) {
			switch {
			case in.Cluster && in.Local, in.Content != "" && (in.Cluster || in.Local):
				return nil, errcode.Invalid.New("content, cluster and local exclude each other", "give one of them")
			case in.Content != "":
				return list(c.Volumes.ISOs(in.Probe && userOf(ctx).Role == v1.RoleAdminister)), nil
			case in.Local:
				return list(c.Lists.LocalVolumes()), nil
			case in.Cluster:
				all, missing := c.Lists.Volumes(ctx, userOf(ctx))
				markPartial(ctx, missing)
				return list(all), nil
			}
			return list(c.Volumes.List()), nil
		})
	add(r, v1.RoleView, operation(http.MethodGet, volumePath, "get-volume", "Show a volume"),
		func(_ context.Context, in *VolumeName) (*body[v1.Volume], error) {
			return bodyOf(c.Volumes.Find(in.full()))
		})
	add(r, v1.RoleAdminister, created(operation(http.MethodPost, "/v1/volumes", "create-volume", "Create an empty volume, which takes space as it is written")),
		func(_ context.Context, in *body[v1.NewVolume]) (*body[v1.Volume], error) {
			return after(in.Body.Name, c.Volumes.Create(in.Body.Name, in.Body.Size, in.Body.Copies))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPatch, volumePath, "resize-volume", "Change the size of a volume"),
		func(_ context.Context, in *volumeChange[v1.VolumeChange]) (*body[v1.Volume], error) {
			return after(in.full(), c.Volumes.Resize(in.full(), in.Body.Size, in.check))
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, volumePath, "delete-volume", "Delete a volume, which goes to the trash"),
		func(_ context.Context, in *struct {
			VolumeName
			Change
		}) (*nothing, error) {
			return nil, c.Volumes.Delete(in.full(), in.check)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, volumePath+"/rename", "rename-volume", "Rename a volume with its snapshots; the stopped VMs that name it follow"),
		func(ctx context.Context, in *volumeChange[v1.VolumeRename]) (*body[v1.RenamedVolume], error) {
			return bodyOf(c.Editor.RenameVolume(ctx, in.full(), in.Body.Name, in.check))
		})
	add(r, v1.RoleView, operation(http.MethodGet, volumePath+"/details", "get-volume-details", "Show a volume with its copies, snapshots and linked clones"),
		func(_ context.Context, in *VolumeName) (*body[v1.VolumeDetails], error) {
			return bodyOf(c.Volumes.Details(in.full()))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, volumePath+"/copies", "set-volume-copies", "Set how many copies a volume of a cluster pool has"),
		func(_ context.Context, in *volumeChange[v1.Copies]) (*body[v1.Volume], error) {
			return after(in.full(), c.Volumes.SetCopies(in.full(), in.Body.Copies, in.check))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, volumePath+"/template", "make-template", "Make a volume of a cluster pool a template, which never changes again"),
		func(_ context.Context, in *struct {
			VolumeName
			Change
		}) (*body[v1.Volume], error) {
			return after(in.full(), c.Volumes.MakeTemplate(in.full(), in.check))
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, volumePath+"/clone", "clone-volume", "Copy a volume, or make a linked clone of a template")),
		func(ctx context.Context, in *volumeBody[v1.VolumeClone]) (*body[v1.Task], error) {
			return taskBody(c.Volumes.StartClone(userOf(ctx).Name, in.full(), in.Body))
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, volumePath+"/salvage", "salvage-volume", "Make a new volume from a stale copy, or from a damaged one")),
		func(ctx context.Context, in *volumeBody[v1.Salvage]) (*body[v1.Task], error) {
			return taskBody(c.Volumes.StartSalvage(userOf(ctx).Name, in.full(), in.Body))
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, "/v1/imports", "import-volume", "Import a disk image from the bundle as a volume")),
		func(ctx context.Context, in *body[v1.Import]) (*body[v1.Task], error) {
			return taskBody(c.Volumes.StartImport(userOf(ctx).Name, in.Body))
		})
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/trash", "list-trash", "List the deleted and shrunk volumes that can be restored, the oldest of each pool first"), listing(c.Volumes.Trash))
	add(r, v1.RoleAdminister, created(operation(http.MethodPost, "/v1/trash/{pool}/{volume}/restore", "restore-volume", "Restore a volume from the trash")),
		func(_ context.Context, in *volumeBody[v1.Restore]) (*body[v1.Volume], error) {
			return after(in.Body.Name, c.Volumes.Restore(in.full(), in.Body.Name))
		})
}
