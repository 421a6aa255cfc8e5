package nbdbridge

import (
	"context"
	"fmt"
	"io"

	"ringo/api/client"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/ctl/nbd"
)

// volumeExport is the name under which a volume is served.
const volumeExport = "volume"

// VolumeDescription is what a program needs to know of a volume that is served.
type VolumeDescription struct {
	Volume   string `json:"volume"`
	URI      string `json:"uri"`
	Size     uint64 `json:"size"`
	Sector   uint32 `json:"sector"`
	Writable bool   `json:"writable"`
}

// servedVolume is an open volume. It implements nbd.Writer.
type servedVolume struct {
	requests  client.VolumeHandles
	id        string
	allocated extentCache
}

// ServeVolume serves the volume POOL/NAME. If it succeeds, all that was written is stable.
func (s *Session) ServeVolume(ctx context.Context, c *client.Client, name string, write bool) error {
	e, err := s.open(ctx)
	if err != nil {
		return err
	}
	defer e.close()
	h, err := c.VolumeHandles().Open(ctx, name, v1.NewVolumeHandle{Write: write})
	if err != nil {
		return err
	}
	data := c.Parallel(connections)
	defer data.Close()
	v := &servedVolume{requests: data.VolumeHandles(), id: h.ID}
	v.allocated.size = h.Size
	v.allocated.fetch = func(ctx context.Context, from uint64) (v1.Extents, error) { return v.requests.Extents(ctx, h.ID, from) }
	export := &nbd.Export{
		Name: volumeExport, Description: "volume " + name, Size: h.Size, Sector: h.Sector, Read: v.read,
		Contexts: []nbd.MetaContext{nbd.Allocation(v.allocated.run)},
	}
	if write {
		export.Writer = v
	}
	description := VolumeDescription{Volume: name, URI: uriOf(e.socket, volumeExport), Size: h.Size, Sector: h.Sector, Writable: write}
	err = e.serve(ctx, []*nbd.Export{export}, description, func(ctx context.Context) error {
		_, err := c.VolumeHandles().Extents(ctx, h.ID, h.Size)
		return err
	})

	ctx, cancel := afterInterrupt(ctx)
	defer cancel()
	if failed := c.VolumeHandles().Close(ctx, h.ID); err == nil && failed != nil {
		err = fmt.Errorf("the copy may be incomplete, since the volume was not closed: %w", failed)
	}
	if err == nil && len(s.Program) > 0 {
		err = s.Print(description)
	}
	return err
}

func (v *servedVolume) read(ctx context.Context, offset, length uint64) (io.ReadCloser, error) {
	return openYielding(func(offset, length uint64) (io.ReadCloser, error) {
		return v.requests.ReadRange(ctx, v.id, offset, length)
	}, offset, length)
}

func (v *servedVolume) Write(ctx context.Context, offset uint64, data []byte) error {
	return v.changed(v.requests.Write(ctx, v.id, offset, data))
}

func (v *servedVolume) Zero(ctx context.Context, offset, length uint64, unmap bool) error {
	return v.changed(v.requests.Zero(ctx, v.id, v1.ZeroRange{Extent: v1.Extent{Offset: offset, Length: length}, Unmap: unmap}))
}

func (v *servedVolume) Flush(ctx context.Context) error {
	return v.changed(v.requests.Flush(ctx, v.id))
}

// changed outdates what is known of the allocation, and marks the error of a full pool.
func (v *servedVolume) changed(err error) error {
	v.allocated.writes.Add(1)
	if v1.CodeOf(err) == errcode.NoSpace {
		return fmt.Errorf("%w: %w", nbd.ErrNoSpace, err)
	}
	return err
}
