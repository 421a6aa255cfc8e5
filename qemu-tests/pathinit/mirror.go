//go:build linux

package main

import (
	"fmt"
	"os"
	"strings"

	"ringo/qemu-tests/modules"
	"ringo/qemu-tests/pathspeed"
)

func measureMirror(o pathspeed.Options) error {
	name, err := createMirror(o, 64<<20)
	if err != nil {
		return err
	}
	return measureDisk(name, o)
}

// createMirror creates md's RAID 1 on two disks with dm-integrity in bitmap mode, optionally under dm-crypt, and returns
// its name in /dev. Linux gets its cheapest settings: md has no write-intent bitmap, and checksums and cipher use
// sectors of 4096 bytes.
func createMirror(o pathspeed.Options, size uint64) (string, error) {
	sectors := size / 512
	for _, module := range pathspeed.MirrorModules {
		if err := modules.LoadFromPack(module); err != nil {
			return "", err
		}
	}
	var tables []string
	for i := range 2 {
		disk := fmt.Sprintf("/dev/nvme%dn1", i)
		if _, err := pathspeed.Await(func() (os.FileInfo, error) { return os.Stat(disk) }); err != nil {
			return "", err
		}
		tables = append(tables, fmt.Sprintf("create leg%d --table 0 %d integrity %s 0 4 B 2 internal_hash:crc32c block_size:4096", i, sectors, disk))
	}
	top := "mirror"
	tables = append(tables, fmt.Sprintf("create mirror --table 0 %d raid raid1 2 0 nosync 2 - /dev/mapper/leg0 - /dev/mapper/leg1", sectors))
	if o["volume"] == pathspeed.Encrypted {
		top = "crypt"
		key := strings.Repeat("01", 32) + strings.Repeat("02", 32)
		tables = append(tables, fmt.Sprintf("create crypt --table 0 %d crypt aes-xts-plain64 %s 0 /dev/mapper/mirror 0 1 sector_size:4096", sectors, key))
	}
	return "mapper/" + top, dmsetup(tables...)
}
