package writebench

import (
	"ringo/storage/block"
	"ringo/testkit/writeloads"
)

// VolumeOn lets the loads write to a disk.
func VolumeOn(d block.Disk) writeloads.Volume { return diskVolume{d} }

type diskVolume struct{ disk block.Disk }

func (v diskVolume) WriteAt(data []byte, offset uint64) error {
	return block.WriteAt(v.disk, data, offset)
}

func (v diskVolume) Flush() error               { return block.Sync(v.disk) }
func (diskVolume) NewBuffer(size uint64) []byte { return make([]byte, size) }
