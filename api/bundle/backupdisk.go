package bundle

import (
	"cmp"
	"strconv"

	"ringo/internal/lazyregexp"
)

var backupDiskText = lazyregexp.New(`^([\w.-]{1,63})/([\w.-]{1,63}/[\w-]{1,40})/(\d{1,2})$`)

// SplitBackup returns the parts of Disk.Backup: the target, the backup's ID, and the number of its disk.
func (d *Disk) SplitBackup() (target, id string, disk int) {
	if m := backupDiskText.FindStringSubmatch(d.Backup); m != nil {
		target, id = m[1], m[2]
		disk, _ = strconv.Atoi(m[3])
	}
	return target, id, disk
}

func (f field) backupDisk() string {
	const what = "TARGET/VM/TIME/NUMBER, as ringoctl backup attach writes it"
	s, ok := f.scalar(what)
	if ok && !backupDiskText.MatchString(s) {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
	}
	return s
}

// checkBackupDisk checks a disk that refers to a backup, and fills in its
// defaults. The definition must state the disk's size, so that the VM can start
// while the target is unreachable.
func (f field) checkBackupDisk(d *Disk, lines map[string]int) {
	if lines["backup"] == 0 {
		f.refuse(lines, "only a disk of a backup has it; a volume has the size and the sectors that it was made with", "size", "sector")
		return
	}
	f.require(lines, "a disk of a backup needs it", "size")
	if d.Format == FormatQcow2 {
		f.refuse(lines, "a disk of a backup is always raw", "format")
	}
	d.ReadOnly, d.Sector = true, cmp.Or(d.Sector, 512)
	if d.Size%uint64(d.Sector) != 0 {
		f.refuse(lines, "it is no multiple of the sector", "size")
	}
}
