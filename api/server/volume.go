package server

import (
	"context"
	"net/http"
	"slices"

	"ringo/api/v1"
	"ringo/node/log"
	"ringo/storage/pool"
)

// VolumeName is the input of operations on one volume.
type VolumeName struct {
	Pool   string `path:"pool" maxLength:"63"`
	Volume string `path:"volume" maxLength:"63"`
}

func (v *VolumeName) full() string { return v.Pool + "/" + v.Volume }

const volumePath = "/v1/volumes/{pool}/{volume}"

func (s *Server) volumeRoutes(r *routes) {
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/volumes", "list-volumes", "List the volumes of all pools"),
		func(context.Context, *nothing) (*body[[]v1.Volume], error) { return list(s.volumes()), nil })
	add(r, v1.RoleView, operation(http.MethodGet, volumePath, "get-volume", "Show a volume"),
		func(_ context.Context, in *VolumeName) (*body[v1.Volume], error) { return s.volumeBody(in.full()) })
	create := operation(http.MethodPost, "/v1/volumes", "create-volume", "Make an empty volume, which takes space as it is written")
	create.DefaultStatus = http.StatusCreated
	add(r, v1.RoleAdminister, create, s.createVolume)
	add(r, v1.RoleAdminister, operation(http.MethodPatch, volumePath, "resize-volume", "Change the size of a volume"),
		func(_ context.Context, in *struct {
			VolumeName
			Change
			Body v1.VolumeChange
		}) (*body[v1.Volume], error) {
			err := s.changeVolume(in.full(), &in.Change, func(p *pool.Pool, name string) error { return p.ResizeKeeping(name, in.Body.Size) })
			if err != nil {
				return nil, err
			}
			return s.volumeBody(in.full())
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, volumePath, "delete-volume", "Delete a volume, which goes to the trash"),
		func(_ context.Context, in *struct {
			VolumeName
			Change
		}) (*nothing, error) {
			return nil, s.changeVolume(in.full(), &in.Change, (*pool.Pool).MoveToTrash)
		})
	bring := operation(http.MethodPost, "/v1/imports", "import-volume", "Make a volume of a disk image of the bundle")
	bring.DefaultStatus = http.StatusAccepted
	add(r, v1.RoleAdminister, bring, s.importVolume)
	s.trashRoutes(r)
}

func (s *Server) volumes() (all []v1.Volume) {
	users := s.cfg.Node.VMs.VolumeUsers()
	for _, p := range s.cfg.Node.Pools.List() {
		open, err := p.Use()
		if err != nil {
			continue
		}
		for _, v := range open.Volumes() {
			all = append(all, s.volume(p.Name+"/"+v.Name, v, users))
		}
	}
	return all
}

// volume describes one. Its version changes with its size, and whenever a VM that has
// it is started.
func (s *Server) volume(full string, v pool.Info, users map[string][]string) v1.Volume {
	values := []any{s.boot, full, v.Size, s.uploads.count(full)}
	for _, vm := range s.cfg.Node.VMs.List() {
		for _, d := range vm.Definition().Disks {
			if d.Volume == full {
				values = append(values, vm.Name(), vm.Status().Starts)
			}
		}
	}
	return v1.Volume{Name: full, Version: versionOf(values...), Size: v.Size, Used: v.Used, InUse: v.InUse, Snapshot: v.Snapshot, UsedBy: v1.NamesOf(users[full]...)}
}

// findVolume gives a volume with its pool.
func (s *Server) findVolume(full string) (*pool.Pool, v1.Volume, error) {
	p, name, err := s.cfg.Node.Pools.Volume(full)
	if err != nil {
		return nil, v1.Volume{}, err
	}
	all := p.Volumes()
	i := slices.IndexFunc(all, func(v pool.Info) bool { return v.Name == name })
	if i < 0 {
		return nil, v1.Volume{}, fault(http.StatusNotFound, pool.ErrAbsent.Error()+": "+full, "look at the list of volumes")
	}
	return p, s.volume(full, all[i], s.cfg.Node.VMs.VolumeUsers()), nil
}

func (s *Server) volumeBody(full string) (*body[v1.Volume], error) {
	_, v, err := s.findVolume(full)
	return &body[v1.Volume]{v}, err
}

func (s *Server) createVolume(_ context.Context, in *struct{ Body v1.NewVolume }) (*body[v1.Volume], error) {
	defer s.changes.begin("volume " + in.Body.Name)()
	p, name, err := s.cfg.Node.Pools.Volume(in.Body.Name)
	if err != nil {
		return nil, err
	}
	if err := p.Create(name, in.Body.Size); err != nil {
		return nil, err
	}
	s.renewed(in.Body.Name)
	return s.volumeBody(in.Body.Name)
}

// changeVolume does something to a volume that is still what the client has seen.
func (s *Server) changeVolume(full string, c *Change, do func(*pool.Pool, string) error) error {
	defer s.changes.begin("volume " + full)()
	p, v, err := s.findVolume(full)
	if err != nil {
		return err
	}
	if err := c.check(v.Version); err != nil {
		return err
	}
	_, name, err := s.cfg.Node.Pools.Volume(full)
	if err != nil {
		return err
	}
	if err := do(p, name); err != nil {
		return err
	}
	s.renewed(full)
	return nil
}

// renewed notes that a volume is not what it was.
func (s *Server) renewed(full string) {
	s.uploads.renew(full)
	s.changed("volumes")
}

func (s *Server) importVolume(ctx context.Context, in *struct{ Body v1.Import }) (*body[v1.Task], error) {
	if _, _, err := s.vacant(in.Body.Volume); err != nil {
		return nil, err
	}
	open, fill := s.cfg.Node.Images.Open, s.cfg.Node.Pools.FillVolume
	if in.Body.Format == v1.FormatRaw {
		open, fill = s.cfg.Node.Images.OpenRaw, s.cfg.Node.Pools.FillVolumeRaw
	}
	image, err := open(in.Body.File)
	if err != nil {
		return nil, err
	}
	t, err := s.tasks.begin(whoIs(ctx), "import "+in.Body.Volume, image.Info().Size, func(ctx context.Context, t *task) error {
		defer image.Close()
		defer s.renewed(in.Body.Volume)
		return fill(in.Body.Volume, image, t.through(ctx))
	})
	if err != nil {
		image.Close()
	}
	return taskBody(t, err)
}

// vacant finds the pool for a new volume.
func (s *Server) vacant(full string) (*pool.Pool, string, error) {
	p, name, err := s.cfg.Node.Pools.Volume(full)
	if err != nil {
		return nil, "", err
	}
	if slices.ContainsFunc(p.Volumes(), func(v pool.Info) bool { return v.Name == name }) {
		return nil, "", fault(http.StatusConflict, pool.ErrExists.Error()+": "+log.Printable(full), "choose another name, or delete the volume first")
	}
	return p, name, nil
}
