package target

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringo/storage/share"
	"ringo/storage/share/mount"
)

const (
	// shareTimeout is the timeout of the NFS or SMB client. It is shorter than an attempt, so that the client can
	// report the cause, and longer than the grace period of an NFS server.
	shareTimeout = requestTime - 10*time.Second
	// Directories with more than smallDirectory entries are read one at a time, and one operation lists at most
	// listBytes. Together these bound the memory of a listing.
	smallDirectory = 512
	listBytes      = MaxDirectory * 256
	entryBytes     = 96 // the cost of an entry, excluding its name
)

// errVanished is returned when a folder that held objects is missing or empty. Without it, a NAS that has lost its
// volume would look like an empty repository.
var errVanished = errors.New("its files have vanished; check that the volume of the NAS is mounted and exported")

// IsShare reports whether a URL refers to an NFS export or an SMB share.
func IsShare(url string) bool {
	scheme, _, _ := strings.Cut(strings.ToLower(url), ":")
	return scheme == share.NFS || scheme == share.SMB
}

// NeedsSecret reports whether a target needs a secret. Only NFS, and SMB without a user, need none.
func NeedsSecret(url string) bool {
	a, err := share.ParseURL(url)
	return err != nil || a.User != ""
}

func (c Config) parseShare() (share.Address, error) {
	a, err := share.ParseURL(c.URL)
	if err != nil {
		return a, err
	} else if a.Scheme == share.SMB && a.Path == "/" {
		return a, errors.New("the URL has no share; expected smb://USER@HOST/SHARE")
	}
	for _, setting := range []struct {
		name  string
		given bool
	}{
		{"lock", c.Lock != 0}, {"region", c.Region != ""}, {"host-key", c.HostKey != ""}, {"ca", c.Outbound.CA != ""},
		{"proxy", c.Outbound.Proxy != "" && a.Scheme == share.NFS}, {"secret", c.Secret != "" && a.Scheme == share.NFS},
	} {
		if setting.given {
			return a, fmt.Errorf("an %s target has no %s", strings.ToUpper(a.Scheme), setting.name)
		}
	}
	return a, nil
}

// nas is the connection of a store to its share.
type nas struct {
	fs share.FS
	retrier
	reached  atomic.Bool
	occupied atomic.Bool // the folder is known to have an object
	listing  sync.Mutex  // held while a large directory is read
}

func openShare(c Config) (Store, error) {
	a, err := c.parseShare()
	if err != nil {
		return nil, err
	}
	config := share.Config{Address: a, Password: strings.TrimRight(c.Secret, "\r\n"), Dial: c.Outbound.Dial, Timeout: shareTimeout}
	if c.Outbound.Proxy != "" {
		config.Dial = func(ctx context.Context, _, address string) (net.Conn, error) {
			return c.Outbound.Connect(ctx, address)
		}
	}
	f, err := mount.Open(config)
	if err != nil {
		return nil, err
	}
	return &fileStore{name: c.URL, use: (&nas{fs: f}).use, close: f.Close}, nil
}

func (n *nas) use(ctx context.Context, bytes int, operation func(fileSystem) error) error {
	return n.retry(ctx, timeFor(bytes), func(ctx context.Context) error {
		attempt := &shareFiles{nas: n}
		attempt.ctx, attempt.abort = context.WithCancelCause(ctx)
		defer attempt.abort(nil)
		err := operation(attempt)
		if err != nil && attempt.ctx.Err() != nil {
			err = context.Cause(attempt.ctx)
		}
		switch {
		case errors.Is(err, share.ErrUnreachable) && n.reached.Load():
			return transient{err}
		case err == nil || errors.Is(err, ErrNotFound):
			n.reached.Store(true)
		}
		return err
	})
}

// shareFiles is the file system of one attempt.
type shareFiles struct {
	*nas
	ctx    context.Context
	abort  context.CancelCauseFunc // makes the attempt's remaining steps fail at once
	listed atomic.Int64            // bytes
}

// checked returns the error of a step. It also aborts the whole attempt if the server is unreachable or the
// repository has vanished.
func (f *shareFiles) checked(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		if gone := f.checkOccupied(); gone != nil {
			f.abort(gone)
			return gone
		}
	} else if errors.Is(err, share.ErrUnreachable) {
		f.abort(err)
	}
	return err
}

// checkOccupied fails if the folder had objects, and is now missing or empty.
func (f *shareFiles) checkOccupied() error {
	if !f.occupied.Load() {
		return nil
	}
	switch top, err := f.fs.ReadDir(f.ctx, ".", smallDirectory); {
	case slices.ContainsFunc(top, func(i share.Info) bool { return !isForeign(i.Name) }) || errors.Is(err, share.ErrTooMany):
		return nil
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return err
	}
	return errVanished
}

func (f *shareFiles) create(name string, data []byte) error {
	return f.checked(f.fs.WriteFile(f.ctx, name, data))
}

func (f *shareFiles) removeDir(dir string) error { return f.checked(f.fs.RemoveDir(f.ctx, dir)) }
func (f *shareFiles) makeDir(dir string) error   { return f.checked(f.fs.MakeDir(f.ctx, dir)) }
func (f *shareFiles) makeRoot() error            { return f.makeDir(".") }
func (f *shareFiles) syncDir(string) error       { return nil } // each change on a share is durable

func (f *shareFiles) remove(name string) error {
	err := f.checked(f.fs.Remove(f.ctx, name))
	if err == nil && !strings.Contains(name, "/") && !strings.HasSuffix(name, TempSuffix) { // it may have been the last object
		f.occupied.Store(false)
	}
	return err
}

func (f *shareFiles) rename(from, to string, exclusive bool) error {
	err := f.checked(f.fs.Rename(f.ctx, from, to, exclusive))
	if err == nil {
		f.occupied.Store(true)
	}
	return err
}

func (f *shareFiles) read(name string, offset int64, p []byte) (n int, err error) {
	file, err := f.fs.Open(f.ctx, name)
	if err == nil {
		defer file.Close()
		f.occupied.Store(true)
		n, err = file.ReadAt(f.ctx, p, offset)
	}
	if errors.Is(err, share.ErrMedium) {
		return 0, ErrUnreadable
	}
	return n, f.checked(err)
}

func (f *shareFiles) stat(name string) (fs.FileInfo, error) {
	i, err := f.fs.Stat(f.ctx, name)
	return shareInfo{i}, f.checked(err)
}

func (f *shareFiles) readDir(dir string) (all []fs.FileInfo, err error) {
	entries, err := f.fs.ReadDir(f.ctx, dir, smallDirectory)
	if errors.Is(err, share.ErrTooMany) {
		f.listing.Lock()
		defer f.listing.Unlock()
		entries, err = f.fs.ReadDir(f.ctx, dir, MaxDirectory)
	}
	switch {
	case errors.Is(err, share.ErrTooMany):
		return nil, errTooLong
	case err != nil:
		return nil, f.checked(err)
	}
	for _, e := range entries {
		if f.listed.Add(int64(entryBytes+len(e.Name))) > listBytes {
			return nil, errTooLong
		} else if !isForeign(e.Name) {
			all = append(all, shareInfo{e})
		}
	}
	if dir == "." && len(all) == 0 {
		return nil, f.checkOccupied()
	}
	return all, nil
}

// shareInfo implements fs.FileInfo.
type shareInfo struct{ info share.Info }

func (i shareInfo) Name() string       { return i.info.Name }
func (i shareInfo) Size() int64        { return i.info.Size }
func (i shareInfo) ModTime() time.Time { return i.info.Modified }
func (i shareInfo) IsDir() bool        { return i.info.Dir }
func (i shareInfo) Sys() any           { return nil }

func (i shareInfo) Mode() fs.FileMode {
	switch {
	case i.info.Dir:
		return fs.ModeDir
	case i.info.Regular:
		return 0
	}
	return fs.ModeIrregular
}
