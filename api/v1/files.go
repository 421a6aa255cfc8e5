package v1

import "time"

// FileStreamType is the media type of a file or a folder as a stream, with holes, owners and what could not be read.
// docs/internals/file-restore.md has the format.
const FileStreamType = "application/vnd.ringo.files"

// The formats of a download of files.
const (
	FileFormatRaw    = "raw"
	FileFormatZip    = "zip"
	FileFormatStream = "stream"
)

// FileSource names a backup or a snapshot whose files are read. Without Snapshot it is a backup.
type FileSource struct {
	// VM is for a snapshot, and for a backup of that VM on any target. Without it, Target and Backup are needed.
	VM       string `json:"vm,omitempty"`
	Snapshot string `json:"snapshot,omitempty"`
	Target   string `json:"target,omitempty"`
	// Backup is an ID. Without one it is the VM's newest; on a target, a VM's name stands for that.
	Backup string `json:"backup,omitempty"`
	// Disks limits the source to the disks with these numbers.
	Disks []int `json:"disks,omitempty"`
}

// FileListing is the file systems of a backup or a snapshot, a file in them, or a page of a folder.
type FileListing struct {
	Target      string       `json:"target,omitempty"`
	Backup      string       `json:"backup,omitempty" doc:"the ID of the backup that is read; give it in further requests"`
	Snapshot    string       `json:"snapshot,omitempty"`
	Made        time.Time    `json:"made"`
	FileSystems []FileSystem `json:"file-systems,omitempty" doc:"without a path"`
	File        *FileEntry   `json:"file,omitempty" doc:"the file or folder at the path; a link is followed"`
	Entries     []FileEntry  `json:"entries,omitempty" doc:"of a folder, in ascending order of their names"`
	Next        string       `json:"next,omitempty" doc:"if the folder has more entries: give it as after"`
	Warnings    []string     `json:"warnings,omitempty" doc:"what may be missing"`
	Failed      string       `json:"failed,omitempty" doc:"why the user's last download from this source has broken off"`
}

// FileSystem is a partition, a logical volume, or a disk without partitions.
type FileSystem struct {
	Name       string `json:"name" doc:"such as disk0p1 or GROUP/VOLUME; NAME:/ is the path of its root"`
	Type       string `json:"type,omitempty"`
	Label      string `json:"label,omitempty"`
	Size       uint64 `json:"size"`
	MountPoint string `json:"mount-point,omitempty" doc:"its path in the guest, such as /home or C:/"`
	Problem    string `json:"problem,omitempty" doc:"why it cannot be read"`
	Warning    string `json:"warning,omitempty" doc:"what may be missing in it"`
}

// FileEntry is a file or a folder of a guest.
type FileEntry struct {
	Name     string    `json:"name" doc:"control characters, backslashes and bytes that are no UTF-8 are written as %XX"`
	Kind     string    `json:"kind" enum:"file,folder,link,special"`
	Size     uint64    `json:"size"`
	Modified time.Time `json:"modified,omitzero"`
	Mode     uint32    `json:"mode" doc:"the permissions, as chmod takes them"`
	UID      uint32    `json:"uid"`
	GID      uint32    `json:"gid"`
	Target   string    `json:"target,omitempty" doc:"of a link"`
	Problem  string    `json:"problem,omitempty" doc:"why it cannot be read"`
}
