package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"ringo/internal/filetree"
	"ringo/internal/linuxinit"
)

// driver says how Linux reads a type of file system.
type driver struct {
	name    string
	modules []string
	options string
	// withoutJournal are the options for a second attempt, if the journal cannot be replayed.
	withoutJournal string
	// replaysIfWritable is set if a read-only mount ignores the journal.
	replaysIfWritable bool
}

var ext4 = driver{name: "ext4", modules: []string{"ext4"}, options: "errors=continue", withoutJournal: "errors=continue,noload"}

// drivers has the file systems by the names that blkid gives them. A guest may have one twice, so XFS must not check UUIDs.
var drivers = map[string]driver{
	"ext2": ext4,
	"ext3": ext4,
	"ext4": ext4,
	"xfs":  {name: "xfs", modules: []string{"xfs"}, options: "nouuid", withoutJournal: "nouuid,norecovery"},
	"btrfs": {
		name: "btrfs", modules: []string{"xxhash_generic", "blake2b_generic", "btrfs"},
		options: "degraded", withoutJournal: "degraded,rescue=nologreplay",
	},
	"ntfs":  {name: "ntfs3", modules: []string{"ntfs3"}, options: "iocharset=utf8,force", withoutJournal: "iocharset=utf8", replaysIfWritable: true},
	"vfat":  {name: "vfat", modules: []string{"nls_cp437", "nls_ascii", "vfat"}, options: "utf8"},
	"exfat": {name: "exfat", modules: []string{"exfat"}, options: "iocharset=utf8"},
}

// unreadable says what the other types are that guests commonly have.
var unreadable = map[string]string{
	"":                  "it has no file system",
	"swap":              "it is swap space",
	"crypto_LUKS":       "it is encrypted with LUKS",
	"BitLocker":         "it is encrypted with BitLocker",
	"ReFS":              "Linux cannot read ReFS",
	"zfs_member":        "Linux cannot read ZFS",
	"linux_raid_member": "it is a part of a software RAID, which is not assembled here",
}

const journalWarning = "its journal could not be replayed, so the newest changes may be missing"

// mountAll mounts the volumes that hold file systems, and gives each other one a problem.
func mountAll(modules *linuxinit.Modules, volumes []*volume) (all []*filetree.Volume) {
	btrfs := map[string]*volume{} // the first device of each file system, by its UUID
	for i, v := range volumes {
		all = append(all, &v.Volume)
		d, known := drivers[v.Type]
		switch first := btrfs[v.uuid]; {
		case v.Problem != "":
		case !known:
			v.Problem = cmp.Or(unreadable[v.Type], "the helper does not read "+v.Type)
		case v.Type == "btrfs" && first != nil:
			v.Problem = "it is a further device, or a copy, of " + first.Name
			first.Aliases = append(first.Aliases, v.Aliases...)
		default:
			if v.Type == "btrfs" {
				btrfs[v.uuid] = v
			}
			if err := v.mount(modules, d, fmt.Sprintf("/mnt/%d", i), volumes); err != nil {
				v.Problem, v.IOError = "Linux cannot mount it: "+err.Error(), errors.Is(err, unix.EIO)
			}
		}
	}
	return all
}

func (v *volume) mount(modules *linuxinit.Modules, d driver, dir string, all []*volume) error {
	if err := modules.Load(d.modules...); err != nil {
		return err
	}
	if v.Type != "btrfs" {
		return v.mountAt(dir, d, "")
	}
	devices := v.btrfsDevices(all)
	if err := v.mountAt(dir, d, devices+",subvolid=5"); err != nil {
		return err
	}
	// This second mount shares the first one's superblock. If it fails, the default subvolume is still below the top level.
	if mountReadOnly(v.device, dir+"-default", d.name, d.options+devices) == nil {
		v.DefaultDir = dir + "-default"
	}
	return nil
}

// btrfsDevices returns the options that name all devices of the volume's file system. A snapshot of a device has the same
// UUID for the device too, and must not take its origin's place.
func (v *volume) btrfsDevices(all []*volume) string {
	var options strings.Builder
	seen := map[string]bool{}
	for _, other := range all {
		if other.Type == "btrfs" && other.uuid == v.uuid && !seen[other.deviceUUID] {
			seen[other.deviceUUID] = true
			options.WriteString(",device=" + other.device)
		}
	}
	return options.String()
}

// mountAt replays the volume's journal, if it can, and mounts it read-only. A backup of a running VM is like a disk after
// a power cut, and its newest files may be only in the journal.
func (v *volume) mountAt(dir string, d driver, more string) error {
	mount := mountReadOnly
	if d.replaysIfWritable {
		mount = mountAndProtect
	}
	err := mount(v.device, dir, d.name, d.options+more)
	if err != nil && d.withoutJournal != "" && mountReadOnly(v.device, dir, d.name, d.withoutJournal+more) == nil {
		v.Warning, err = journalWarning, nil
	}
	if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.EUCLEAN) || errors.Is(err, unix.EBADMSG) {
		return errors.New("it is damaged, or has a feature that this Linux lacks")
	}
	if err == nil {
		v.Dir = dir
	}
	return err
}

const protections = unix.MS_NODEV | unix.MS_NOEXEC | unix.MS_NOSUID | unix.MS_NOATIME

func mountReadOnly(device, dir, kind, options string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return unix.Mount(device, dir, kind, protections|unix.MS_RDONLY, options)
}

// mountAndProtect mounts a file system for writing, and then makes that mount read-only.
func mountAndProtect(device, dir, kind, options string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := unix.Mount(device, dir, kind, protections, options); err != nil {
		return err
	}
	return unix.Mount("", dir, "", protections|unix.MS_RDONLY|unix.MS_REMOUNT|unix.MS_BIND, "")
}
