package volume

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"path"
	"strings"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/outbound"
	"ringo/control/outbound/download"
	"ringo/internal/certfile"
	"ringo/node/storage/shares"
	"ringo/storage/diskimage"
	"ringo/storage/imagefile"
	"ringo/storage/share/readahead"
)

// maxExtents is how many files a VMDK on a share may have: 2 TiB in pieces of 2 GiB.
const maxExtents = 1025

// source is the file that a fetch reads. After an error for which isInterruption is true, the next Read tries
// again.
type source struct {
	io.Reader
	size  uint64 // 0 if it is unknown
	close func()
}

func isInterruption(err error) bool {
	return errors.Is(err, download.ErrInterrupted) || shares.IsOutage(err)
}

// checkFetch validates a request, and normalizes its fields so that equivalent requests compare equal.
func (s *Fetches) checkFetch(q *v1.Fetch) error {
	if q.Format == v1.FormatAuto {
		q.Format = ""
	}
	var valid bool
	if q.Checksum, valid = parseChecksum(q.Checksum); !valid {
		return fault.Field("checksum", "expected the 64 hexadecimal digits of SHA-256 or the 128 of SHA-512, with or without sha256: or sha512:, or one line of a checksum file")
	}
	if full, ok := strings.CutPrefix(q.URL, bundle.SharePrefix); ok {
		if err := bundle.CheckSharedFile(full); err != nil {
			return fault.Field("url", "%v", err)
		} else if q.Proxy+q.CA != "" {
			return fault.Field("url", "a file of a share has neither proxy nor CA")
		}
		_, err := s.uploads.volumes.node.Shares.Find(shares.NameOf(full))
		return err
	}
	if _, err := download.ParseURL(q.URL); err != nil {
		return fault.Field("url", "%v, or share:SHARE/PATH", err)
	}
	if u, err := url.Parse(q.Proxy); q.Proxy != "" && (err != nil || u.Scheme != "http" || u.Hostname() == "" || u.User != nil || len(u.Path) > 1) {
		return fault.Field("proxy", "expected http://HOST:PORT, without credentials")
	}
	if q.CA != "" {
		if err := certfile.Check(q.CA); err != nil {
			return fault.Field("ca", "%v", err)
		}
	}
	return nil
}

func (s *Fetches) open(ctx context.Context, q v1.Fetch) (*source, error) {
	if full, ok := strings.CutPrefix(q.URL, bundle.SharePrefix); ok {
		return openShared(ctx, s.uploads.volumes.node.Shares, full, q)
	}
	u, err := download.ParseURL(q.URL)
	if err != nil {
		return nil, err
	}
	open := download.Open
	if q.Checksum != "" {
		open = download.OpenVerified
	}
	f, err := open(ctx, outbound.Config{Dial: s.dial, CA: q.CA, Proxy: q.Proxy}, u)
	if err != nil {
		return nil, certfile.Explain(err)
	}
	return &source{f, f.Size, f.Close}, nil
}

// openShared opens a file on a share. For a VMDK descriptor it also opens the extents beside it.
func openShared(ctx context.Context, m *shares.Manager, full string, q v1.Fetch) (_ *source, err error) {
	ctx, cancel := context.WithCancel(ctx)
	var files []*shares.File
	closeFiles := func() {
		cancel()
		for _, f := range files {
			f.Close()
		}
	}
	open := func(name string) (diskimage.File, error) {
		if len(files) > maxExtents {
			return diskimage.File{}, fmt.Errorf("the image has more than %d files", maxExtents)
		}
		f, size, err := m.OpenFile(ctx, path.Dir(full)+"/"+name)
		if err != nil {
			return diskimage.File{}, err
		}
		files = append(files, f)
		return diskimage.NewFile(readerAt{ctx, f.ReadAt}, size), nil
	}
	file, err := open(path.Base(full))
	if err == nil && file.Size() == 0 {
		err = errors.New("the file is empty")
	} else if err == nil && q.Format != v1.FormatRaw {
		file, err = imagefile.PrepareUpload(file, open)
	}
	if err == nil && len(files) > 1 && q.Checksum != "" {
		err = fault.Field("checksum", "the image has several files, and so no checksum")
	}
	if err != nil {
		closeFiles()
		return nil, err
	}
	ahead := readahead.New(file.Size(), func(_ context.Context, p []byte, at uint64) error {
		if n, err := file.ReadAt(p, int64(at)); n < len(p) {
			return err
		}
		return nil
	})
	read := func(ctx context.Context, p []byte, at uint64) error {
		err := ahead.ReadAt(ctx, p, at)
		for i := 0; err == nil && at+uint64(len(p)) == file.Size() && i < len(files); i++ {
			err = files[i].CheckUnchanged(ctx)
		}
		return err
	}
	return &source{io.NewSectionReader(readerAt{ctx, read}, 0, int64(file.Size())), file.Size(), func() {
		cancel()
		ahead.Close()
		closeFiles()
	}}, nil
}

// readerAt adapts a read function that takes a context to io.ReaderAt.
type readerAt struct {
	ctx  context.Context
	fill readahead.Fetch
}

func (r readerAt) ReadAt(p []byte, off int64) (int, error) {
	if err := r.fill(r.ctx, p, uint64(off)); err != nil {
		return 0, err
	}
	return len(p), nil
}
