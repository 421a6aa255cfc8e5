package extract

import (
	"bufio"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"

	"ringo/internal/fileproto"
)

// Options has the callbacks of an extraction. Both are needed.
type Options struct {
	// Missed is called for each file that is not written, because the node cannot read it or this PC cannot store it.
	Missed func(path, why string)
	// Progress is called with the bytes so far. total is 0 for a folder.
	Progress func(done, total uint64)
}

// Result counts what an extraction has done.
type Result struct {
	// Path is the new file or folder.
	Path  string `json:"path"`
	Files uint64 `json:"files"`
	Bytes uint64 `json:"bytes"`
	// Special counts devices, pipes and sockets, which have no content and are not made.
	Special uint64 `json:"special,omitempty"`
	Missed  uint64 `json:"missed,omitempty"`
}

// folder is an open folder whose entries are being written.
type folder struct {
	*os.Root        // nil if it could not be made; its entries are then missed too
	name     string // in its parent
	item     fileproto.Item
}

type extraction struct {
	Options
	Result
	stream *fileproto.Reader
	// folders is the way from the destination down to the current folder.
	folders []folder
	total   uint64
}

// Into writes a stream's file or folder into dir. That gets its name only when the stream has ended, so not even a killed
// command leaves a part that looks whole. After an error, a folder stays under the name that the error gives.
func Into(dir string, stream io.Reader, o Options) (Result, error) {
	x := &extraction{Options: o, stream: fileproto.NewReader(bufio.NewReaderSize(stream, 64<<10))}
	root, err := x.stream.Next()
	if err != nil {
		return Result{}, err
	}
	x.total = root.Size
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return Result{}, err
	}
	destination, err := os.OpenRoot(dir)
	if err != nil {
		return Result{}, err
	}
	defer destination.Close()
	x.folders = []folder{{Root: destination}}

	name, temporary := localName(root.Name), "incomplete-"+strings.ToLower(rand.Text()[:8])
	x.Path = filepath.Join(dir, name)
	if err := checkFree(destination, name, x.Path); err != nil {
		return Result{}, err
	}
	err = x.writeAll(root, temporary)
	if _, absent := destination.Lstat(temporary); absent != nil { // the root itself was missed
		return x.Result, err
	}
	if err == nil {
		err = checkFree(destination, name, x.Path)
	}
	if err == nil {
		err = destination.Rename(temporary, name)
	}
	if err != nil {
		return x.Result, fmt.Errorf("%w; what has arrived is in %s", err, filepath.Join(dir, temporary))
	}
	return x.Result, nil
}

func checkFree(dir *os.Root, name, shown string) error {
	if _, err := dir.Lstat(name); err == nil {
		return fmt.Errorf("%s exists, and is not overwritten; choose another folder with --into", shown)
	}
	return nil
}

func (x *extraction) writeAll(item fileproto.Item, name string) (err error) {
	defer x.leaveFolders(0)
	for {
		x.leaveFolders(item.Depth)
		if err := x.write(item, name); err != nil {
			return err
		}
		if item, err = x.stream.Next(); err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		name = localName(item.Name)
	}
}

// leaveFolders completes the folders from a depth on. A folder gets its mode and its time after its last entry.
func (x *extraction) leaveFolders(depth int) {
	for len(x.folders) > depth+1 {
		last := len(x.folders) - 1
		f := x.folders[last]
		x.folders = x.folders[:last]
		if f.Root != nil {
			f.Close()
			setMetadata(x.folders[last-1].Root, f.name, &f.item)
		}
	}
}

// write makes one file. It fails only if the extraction cannot go on.
func (x *extraction) write(item fileproto.Item, name string) error {
	parent := x.folders[len(x.folders)-1].Root
	var err error
	switch {
	case item.Problem != "":
		x.miss(item, item.Problem)
	case item.Kind == fileproto.Folder:
		err = x.enterFolder(parent, name, item)
	case item.Kind == fileproto.File:
		return x.writeFile(parent, name, item)
	case item.Kind == fileproto.Link:
		err = x.writeLink(parent, name, item)
	default:
		x.Special++
	}
	return x.tolerate(item, err)
}

var errNoFolder = errors.New("its folder could not be made")

// tolerate counts a file that this PC refuses as missed, such as one whose name differs from another only in case. A full
// disk would refuse all further files too.
func (x *extraction) tolerate(item fileproto.Item, err error) error {
	if err == nil || errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return err
	}
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		err = failed.Err
	}
	x.miss(item, "on this PC: "+err.Error())
	return nil
}

func (x *extraction) miss(item fileproto.Item, why string) {
	x.Result.Missed++
	x.Options.Missed(item.Path, why)
}

func (x *extraction) enterFolder(parent *os.Root, name string, item fileproto.Item) error {
	f := folder{name: name, item: item}
	defer func() { x.folders = append(x.folders, f) }()
	if parent == nil {
		return errNoFolder
	}
	err := parent.Mkdir(name, 0o700)
	if err == nil {
		f.Root, err = parent.OpenRoot(name)
	}
	return err
}

func (x *extraction) writeLink(parent *os.Root, name string, item fileproto.Item) error {
	if parent == nil {
		return errNoFolder
	}
	if err := parent.Symlink(fileproto.Unescape(item.Target), name); err != nil {
		return err
	}
	x.Files++
	setOwner(parent, name, &item)
	return nil
}

func (x *extraction) writeFile(parent *os.Root, name string, item fileproto.Item) error {
	var file *os.File
	err := errNoFolder
	if parent != nil {
		file, err = parent.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	}
	if err != nil {
		if err := x.tolerate(item, err); err != nil {
			return err
		}
		return x.discardContent()
	}
	err = x.stream.Content(&fileSink{x: x, file: file})
	if err == nil {
		err = file.Truncate(int64(item.Size)) // it may end with a hole
	}
	if err = errors.Join(err, file.Close()); err == nil {
		x.Files++
		setMetadata(parent, name, &item)
		return nil
	}
	if err := parent.Remove(name); err != nil {
		return err
	}
	if broken, ok := errors.AsType[*fileproto.BrokenError](err); ok {
		x.miss(item, broken.Text)
		return nil
	}
	return fmt.Errorf("%s: %w", item.Path, err)
}

func (x *extraction) discardContent() error {
	err := x.stream.Content(discard{io.Discard})
	if _, broken := errors.AsType[*fileproto.BrokenError](err); broken {
		return nil // the file has been named as missed
	}
	return err
}

type discard struct{ io.Writer }

func (discard) Skip(uint64) error { return nil }

// fileSink writes a sparse file.
type fileSink struct {
	x    *extraction
	file *os.File
	at   int64
}

func (s *fileSink) Write(p []byte) (int, error) {
	n, err := s.file.WriteAt(p, s.at)
	s.advance(uint64(n))
	return n, err
}

func (s *fileSink) Skip(zeroes uint64) error {
	s.advance(zeroes)
	return nil
}

func (s *fileSink) advance(n uint64) {
	s.at += int64(n)
	s.x.Bytes += n
	s.x.Progress(s.x.Bytes, s.x.total)
}

// setMetadata gives a file its owner, its mode and its time, as far as this PC's file system has those. One such as FAT
// refuses them, and the content is whole all the same.
func setMetadata(parent *os.Root, name string, item *fileproto.Item) {
	_ = parent.Chtimes(name, item.ModTime(), item.ModTime())
	_ = parent.Chmod(name, fs.FileMode(item.Mode).Perm())
	setOwner(parent, name, item)
}

func setOwner(parent *os.Root, name string, item *fileproto.Item) {
	if os.Geteuid() == 0 {
		_ = parent.Lchown(name, int(item.UID), int(item.GID))
	}
}

// forWindows escapes the characters that Windows refuses in a name, or takes for a stream of another file.
var forWindows = strings.NewReplacer("<", "%3C", ">", "%3E", ":", "%3A", `"`, "%22", "|", "%7C", "?", "%3F", "*", "%2A")

// localName returns the name that a file gets on this PC. Only Linux stores every name.
func localName(escaped string) string {
	switch runtime.GOOS {
	case "linux":
		return fileproto.Unescape(escaped)
	case "windows":
		return forWindows.Replace(escaped)
	}
	return escaped
}
