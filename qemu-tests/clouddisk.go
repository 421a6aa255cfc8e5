package qemutests

import (
	"fmt"
	"os"
	"os/exec"

	"ringo/storage/block"
	"ringo/storage/file"
	"ringo/storage/part"
)

// rootStart is the offset of a cloud image's first partition, which lies after
// the partitions for boot loaders.
const rootStart = 128 << 20

// makeCloudDisk makes a disk as images for clouds are: a GPT whose first partition is the
// file system in the file from, and lies behind the others.
func makeCloudDisk(from, to string) error {
	info, err := os.Stat(from)
	if err != nil {
		return err
	}
	if err := os.RemoveAll(to); err != nil {
		return err
	}
	size := uint64(info.Size())
	d, err := file.Open(to, rootStart+size+1<<20)
	if err != nil {
		return err
	}
	defer d.Close()
	out, err := exec.Command("dd", "if="+from, "of="+to, "bs=1M", fmt.Sprintf("seek=%d", rootStart>>20), "conv=sparse,notrunc").CombinedOutput()
	if err != nil {
		return fmt.Errorf("dd: %w: %s", err, clip(string(out)))
	}
	err = part.Write(d, &part.Table{ID: part.NewGUID(), Partitions: []part.Partition{
		{Number: 1, Type: part.LinuxData, ID: part.NewGUID(), Start: rootStart, Size: size},
		{Number: 14, Type: part.MustGUID("21686148-6449-6E6F-744E-656564454649"), ID: part.NewGUID(), Start: 1 << 20, Size: 3 << 20},
		{Number: 15, Type: part.EFISystem, ID: part.NewGUID(), Start: 4 << 20, Size: 124 << 20},
	}})
	if err != nil {
		return err
	}
	return block.Sync(d)
}
