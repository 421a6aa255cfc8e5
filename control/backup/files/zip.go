package files

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/internal/fileproto"
	"ringo/memory/budget"
)

const (
	// zipHeap is the most that a zip file's directory may take. It comes at the end of the file, so it is kept until then.
	// That is enough for about 300,000 files.
	zipHeap = 128 << 20
	// zipEntryHeap is what an entry takes beside its name.
	zipEntryHeap = 320
	// skippedList is the file beside the root that names what could not be read.
	skippedList = "NOT-INCLUDED.txt"
)

var errZipTooLarge = errcode.NoMemory.Suggest("the folder has more files than the node can list in one zip file", remedy.DownloadSmallerFolders)

// zipWriter writes the files of a download, without compression: the node's processors belong to its guests.
type zipWriter struct {
	download *Download
	archive  *zip.Writer
	heap     *budget.Account
	skipped  bytes.Buffer
}

func (d *Download) sendZip(out io.Writer) error {
	z := &zipWriter{download: d, archive: zip.NewWriter(out), heap: budget.Capped(d.manager.Heap, zipHeap)}
	defer func() { z.heap.Give(z.heap.Used()) }()
	if err := d.each(z.add); err != nil {
		return err // without its directory, no program takes the file for whole
	}
	if z.skipped.Len() > 0 {
		if err := z.addSkipped(); err != nil {
			return err
		}
	}
	return z.archive.Close()
}

func (z *zipWriter) add(item fileproto.Item) error {
	d := z.download
	if !z.heap.Take(zipEntryHeap + uint64(len(item.Path)+2*len(item.Problem))) {
		return errZipTooLarge
	}
	if item.Problem != "" {
		unreadable := d.unreadable(item.Path, item.Failure())
		if !d.SkipUnreadable {
			return unreadable
		}
		fmt.Fprintf(&z.skipped, "%v\r\n", unreadable)
		return nil
	}
	if item.Kind == fileproto.Special {
		return nil // it has no content, and zip has no type for it
	}
	w, err := z.archive.CreateHeader(headerOf(item))
	switch {
	case err != nil:
		return err
	case item.Kind == fileproto.Link:
		_, err = io.WriteString(w, fileproto.Unescape(item.Target))
		return err
	case item.Kind == fileproto.File:
		return d.content(item, w)
	}
	return nil
}

// headerOf keeps the escapes of a name. So it is UTF-8, and has no backslash by which Windows would leave the folder.
func headerOf(item fileproto.Item) *zip.FileHeader {
	root, rest, below := strings.Cut(item.Path, "/")
	name := strings.ReplaceAll(root, ":", "%3A") // a root named C: would make the paths absolute
	if below {
		name += "/" + rest
	}
	mode := fs.FileMode(item.Mode).Perm()
	switch item.Kind {
	case fileproto.Folder:
		name += "/"
		mode |= fs.ModeDir
	case fileproto.Link:
		mode |= fs.ModeSymlink
	}
	h := &zip.FileHeader{Name: name, Method: zip.Store, Modified: item.ModTime()}
	h.SetMode(mode)
	return h
}

func (z *zipWriter) addSkipped() error {
	name := skippedList
	if strings.EqualFold(z.download.Root.Name, name) {
		name = "_" + name
	}
	w, err := z.archive.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Store, Modified: time.Now()})
	if err != nil {
		return err
	}
	_, err = z.skipped.WriteTo(w)
	return err
}
