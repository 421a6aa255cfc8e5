package localfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"ringo/ctl/cli"
	"ringo/internal/charset"
	"ringo/storage/diskimage"
	"ringo/storage/imagefile"
)

// maxImageHead holds a VMDK descriptor, and the header of any image.
const maxImageHead = 1 << 20

var ErrEmpty = errors.New("the file is empty")

// PrepareUpload wraps imagefile.PrepareUpload. It also accepts a VMDK
// descriptor that is not encoded in UTF-8.
func PrepareUpload(f diskimage.File, open func(string) (diskimage.File, error)) (diskimage.File, error) {
	if f.Size() == 0 {
		return f, ErrEmpty
	}
	text, err := io.ReadAll(io.LimitReader(f.Reader(), maxImageHead))
	if err != nil {
		return f, err
	}
	if f.Size() > maxImageHead || !diskimage.IsDescriptor(text) {
		return imagefile.PrepareUpload(f, open)
	}
	if text, err = charset.ToUTF8(text); err != nil {
		err = fmt.Errorf("VMDK descriptor: %w", err)
	} else if converted, failed := imagefile.PrepareUpload(diskimage.FileOf(text), open); !errors.Is(failed, fs.ErrNotExist) {
		return converted, failed
	} else {
		err = failed
	}
	// The names of the files may have kept their encoding too.
	if unconverted, failed := imagefile.PrepareUpload(f, open); failed == nil {
		return unconverted, nil
	}
	return f, err
}

// WarnOfOverlays warns if an image is the parent of another one, and so an old state of its disk.
func WarnOfOverlays(cmd *cobra.Command, file string) {
	if found := OverlaysOf(file); len(found) > 0 {
		cli.Note(cmd, "warning")("%s is the parent of %s, and lacks all that was written since that snapshot; for the present state, delete the VM's snapshots first",
			file, strings.Join(found, ", "))
	}
}

var (
	// overlayFile matches the names of files that may have a parent.
	overlayFile = regexp.MustCompile(`(?i)\.(vmdk|vdi|qcow2|avhdx?)$`)
	// flatExtent matches the end of the name of a VMDK descriptor's only extent.
	flatExtent = regexp.MustCompile(`(?i)-flat(\.vmdk)$`)
	// hyperVCheckpoint matches what Hyper-V puts behind a disk's name, and the a before its extension.
	hyperVCheckpoint = regexp.MustCompile(`(?i)_[0-9a-f-]{36}\.a(vhdx?)$`)
)

// OverlaysOf returns the images that have file as their parent. It searches the
// file's folder, and VirtualBox's subfolder Snapshots. It skips files that it
// cannot read.
func OverlaysOf(file string) (found []string) {
	dir, name := filepath.Dir(file), flatExtent.ReplaceAllString(filepath.Base(file), "$1")
	parent := Head(file)
	for _, dir := range []string{dir, filepath.Join(dir, "Snapshots")} {
		entries, _ := os.ReadDir(dir)
		for _, e := range entries {
			if !overlayFile.MatchString(e.Name()) || e.Name() == name {
				continue
			}
			head := Head(filepath.Join(dir, e.Name()))
			if diskimage.IsDescriptor(head) {
				if text, err := charset.ToUTF8(head); err == nil {
					head = text
				}
			}
			named := path.Base(strings.ReplaceAll(diskimage.ParentName(head), `\`, "/"))
			if hyperVCheckpoint.MatchString(e.Name()) {
				named = hyperVCheckpoint.ReplaceAllString(e.Name(), ".$1")
			}
			if strings.EqualFold(named, name) || diskimage.IsChildVDI(head, parent) {
				found = append(found, e.Name())
			}
		}
	}
	return found
}

// Head returns the first 64 KiB of a regular file, which is enough to name an
// image's parent. It returns nil if the file cannot be read.
func Head(file string) []byte {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	f, err := os.Open(file)
	if err != nil {
		return nil
	}
	defer f.Close()
	head, _ := io.ReadAll(io.LimitReader(f, 64<<10))
	return head
}
