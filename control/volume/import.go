package volume

import (
	"context"
	"io"

	"ringo/api/v1"
	"ringo/control/task"
	"ringo/internal/background"
	"ringo/storage/block"
)

// Import makes a volume of a disk image of the bundle.
func (m *Manager) Import(i v1.Import) error {
	image, err := m.openImage(i)
	if err != nil {
		return err
	}
	return m.fill(i, image, func(r io.Reader) io.Reader { return r })
}

// StartImport starts a task that imports an image into a new volume.
func (m *Manager) StartImport(user string, i v1.Import) (*task.Task, error) {
	if err := m.Vacant(i.Volume); err != nil {
		return nil, err
	}
	image, err := m.openImage(i)
	if err != nil {
		return nil, err
	}
	t, err := m.tasks.Start(user, "import "+i.Volume, image.Info().Size, func(ctx context.Context, t *task.Task) error {
		defer background.Enter()()
		return m.fill(i, image, t.Track(ctx))
	})
	if err != nil {
		image.Close()
	}
	return t, err
}

func (m *Manager) openImage(i v1.Import) (block.Disk, error) {
	if i.Format == v1.FormatRaw {
		return m.node.Images.OpenRaw(i.File)
	}
	return m.node.Images.Open(i.File)
}

// fill copies image to the new volume, and closes it.
func (m *Manager) fill(i v1.Import, image block.Disk, track func(io.Reader) io.Reader) error {
	defer image.Close()
	defer m.changed(i.Volume)
	if i.Format == v1.FormatRaw {
		return m.node.Pools.FillVolumeRaw(i.Volume, image, track)
	}
	return m.node.Pools.FillVolume(i.Volume, image, track)
}
