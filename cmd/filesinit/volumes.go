package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"ringo/internal/fileproto"
	"ringo/internal/filetree"
	"ringo/internal/linuxinit"
)

// leastVolume leaves out what is too small for a file system, such as the link of an extended partition.
const leastVolume = 64 << 10

// volume is a block device that may hold a file system.
type volume struct {
	filetree.Volume
	device string // such as /dev/vda1; "" for a logical volume that is not active
	// uuid is of its file system, and deviceUUID of its part in a file system with several devices.
	uuid, deviceUUID string
}

func newVolume(name, sysfs string) *volume {
	sectors, _ := strconv.ParseUint(linuxinit.Attribute(sysfs, "size"), 10, 64) // the kernel writes a number
	v := &volume{device: "/dev/" + filepath.Base(sysfs)}
	v.Name, v.Size = name, sectors*512
	return v
}

// findVolumes returns the partitions, the disks without partitions, and the logical volumes, with their types.
func findVolumes(modules *linuxinit.Modules) ([]*volume, error) {
	disks, err := filepath.Glob("/sys/block/vd*")
	if err != nil {
		return nil, err
	}
	slices.SortFunc(disks, func(a, b string) int { return cmp.Compare(diskNumber(a), diskNumber(b)) })
	var all []*volume
	for _, disk := range disks {
		all = append(all, volumesOfDisk(disk)...)
	}
	for _, v := range all {
		v.probe()
	}
	return expandLVM(modules, all), nil
}

// diskNumber returns a disk's number in the guest's definition, which Ringo has made its serial number.
func diskNumber(sysfs string) int {
	n, _ := strconv.Atoi(linuxinit.Attribute(sysfs, "serial"))
	return n
}

func volumesOfDisk(sysfs string) (all []*volume) {
	number := diskNumber(sysfs)
	partitions, _ := filepath.Glob(filepath.Join(sysfs, "vd*")) // the pattern is valid
	if len(partitions) == 0 {
		whole := newVolume(fmt.Sprintf("disk%d", number), sysfs)
		whole.Aliases = guestNames(number, 0)
		return []*volume{whole}
	}
	index := func(dir string) int {
		n, _ := strconv.Atoi(linuxinit.Attribute(dir, "partition"))
		return n
	}
	slices.SortFunc(partitions, func(a, b string) int { return cmp.Compare(index(a), index(b)) })
	for _, dir := range partitions {
		v := newVolume(fmt.Sprintf("disk%dp%d", number, index(dir)), dir)
		v.Aliases = guestNames(number, index(dir))
		if v.Size >= leastVolume {
			all = append(all, v)
		}
	}
	return all
}

// guestNames returns the names that Linux gives a partition if all disks of the guest are on one bus. Partition 0 is the
// whole disk.
func guestNames(disk, partition int) (names []string) {
	if disk >= 26 {
		return nil
	}
	suffix, nvmeSuffix := "", ""
	if partition != 0 {
		suffix = strconv.Itoa(partition)
		nvmeSuffix = "p" + suffix
	}
	for _, prefix := range []string{"vd", "sd", "xvd"} {
		names = append(names, fmt.Sprintf("/dev/%s%c%s", prefix, 'a'+disk, suffix))
	}
	return append(names, fmt.Sprintf("/dev/nvme%dn1%s", disk, nvmeSuffix))
}

// probe finds out what a volume holds.
func (v *volume) probe() {
	// The exit codes of blkid. It also finds nothing if it cannot read.
	const nothing, ambiguous = 2, 8
	output, err := exec.Command("/sbin/blkid", "--probe", "--output", "udev", v.device).Output()
	exit, _ := errors.AsType[*exec.ExitError](err)
	switch {
	case exit != nil && exit.ExitCode() == ambiguous:
		v.Type, v.Problem = "unknown", "it has the signatures of several file systems"
		return
	case err != nil && (exit == nil || exit.ExitCode() != nothing):
		v.Type, v.Problem = "unknown", "blkid has failed: "+err.Error()
		return
	}
	v.describe(parseProperties(string(output)))
	if v.Type != "" {
		return
	}
	if err := v.readStart(); err != nil {
		v.Type, v.Problem = "unknown", "its beginning cannot be read"
		v.IOError = errors.Is(err, unix.EIO)
	}
}

func (v *volume) describe(properties map[string]string) {
	v.Type = properties["ID_FS_TYPE"]
	v.Label = fileproto.Escape(properties["ID_FS_LABEL_ENC"])
	v.uuid, v.deviceUUID = properties["ID_FS_UUID_ENC"], properties["ID_FS_UUID_SUB_ENC"]
	tags := map[string]string{"UUID": "ID_FS_UUID_ENC", "LABEL": "ID_FS_LABEL_ENC", "PARTUUID": "ID_PART_ENTRY_UUID", "PARTLABEL": "ID_PART_ENTRY_NAME"}
	for tag, property := range tags {
		if value := properties[property]; value != "" {
			v.Aliases = append(v.Aliases, tag+"="+value)
		}
	}
}

// readStart reads the part of a volume in which file systems have their signatures.
func (v *volume) readStart() error {
	f, err := os.Open(v.device)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.ReadAt(make([]byte, min(v.Size, 2*leastVolume)), 0)
	return err
}

var hexEscape = regexp.MustCompile(`\\x[0-9a-f]{2}`)

// parseProperties reads lines of NAME=VALUE, in which \xNN stands for a byte.
func parseProperties(text string) map[string]string {
	all := map[string]string{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
		all[name] = hexEscape.ReplaceAllStringFunc(value, func(escape string) string {
			n, _ := strconv.ParseUint(escape[2:], 16, 8) // the pattern has checked it
			return string([]byte{byte(n)})
		})
	}
	return all
}
