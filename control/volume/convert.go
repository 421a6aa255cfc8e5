package volume

import (
	"cmp"
	"context"
	"io"
	"math"

	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/node/storage"
	"ringo/storage/block"
	"ringo/storage/diskimage"
	"ringo/storage/imagefile"
	"ringo/storage/pool"
)

// UploadFormats names the image formats and compressions that an upload may have.
func UploadFormats() []string { return imagefile.UploadFormats() }

// store writes the volume. A raw disk goes straight into it. An image needs random access, so it
// goes into a temporary volume first.
func (s *Uploads) store(ctx context.Context, file v1.NewUpload, from io.Reader, progress func(done, total uint64), setFormat func(string)) error {
	p, name, err := s.volumes.node.Pools.Volume(file.Volume)
	if err != nil {
		return err
	}
	if from, err = withChecksum(task.Track(ctx, from, file.Size, progress), file); err != nil {
		return err
	}
	if file.Format == v1.FormatRaw {
		setFormat(v1.FormatRaw)
		return p.Import(name, wholeSectors(p, file.Size), pool.Foreign{Reader: from})
	}
	content, err := imagefile.NewStream(from, file.Size, p.Sector(), s.heap)
	if err != nil {
		return err
	}
	defer content.Close()
	setFormat(cmp.Or(string(content.Format), v1.FormatRaw))
	r := pool.Foreign{Reader: cancelable{ctx, content}}
	if content.Format == "" {
		return p.ImportTrimmed(name, wholeSectors(p, content.Size), r, content.End)
	}
	// It is taken now, so that a shortage does not show only after the transfer.
	if err := fault.Reserve(s.heap, diskimage.HeapBytes, "the conversion of an image"); err != nil {
		return err
	}
	defer s.heap.Give(diskimage.HeapBytes)
	return p.Stage(name, wholeSectors(p, content.Size), r, func(d block.Disk) error {
		length, err := content.End()
		if err != nil {
			return err
		}
		content.Close()
		image, err := diskimage.Open(diskimage.NewFile(stagedFile{ctx, d}, length), content.Format)
		if err != nil {
			return err
		}
		return convert(ctx, progress, image, p, name)
	})
}

// convert makes a volume of an image.
func convert(ctx context.Context, progress func(done, total uint64), image *diskimage.Image, p storage.Store, name string) error {
	r := image.Reader()
	defer r.Close()
	progress(0, image.Size)
	disk, err := imagefile.CheckImageSector(image, task.Track(ctx, r, image.Size, progress), p.Sector())
	if err != nil {
		return err
	}
	return p.Import(name, wholeSectors(p, image.Size), pool.Foreign{Reader: disk})
}

// wholeSectors rounds up to the pool's sector size, or returns the largest multiple on overflow.
func wholeSectors(p storage.Store, n uint64) uint64 {
	unit := uint64(p.Sector())
	return (min(n, math.MaxUint64-unit) + unit - 1) / unit * unit
}

// cancelable reads content until its task is canceled. A few compressed bytes can stand for hours
// of it.
type cancelable struct {
	ctx context.Context
	*imagefile.Stream
}

func (c cancelable) Read(p []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return c.Stream.Read(p)
}

// stagedFile reads a temporary volume until its task is canceled.
type stagedFile struct {
	ctx  context.Context
	disk block.Disk
}

func (f stagedFile) ReadAt(p []byte, off int64) (int, error) {
	if err := f.ctx.Err(); err != nil {
		return 0, err
	}
	return block.Reader(f.disk).ReadAt(p, off)
}

// NextData implements sparse.Mapped.
func (f stagedFile) NextData(at uint64) (start, length uint64) { return f.disk.NextData(at) }
