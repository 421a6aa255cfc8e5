package writeloads

import "ringo/storage/block"

// OnDisk returns a disk as a Volume.
func OnDisk(d block.Disk) Volume { return diskVolume{d} }

type diskVolume struct{ disk block.Disk }

func (v diskVolume) WriteAt(data []byte, offset uint64) error {
	return block.WriteAt(v.disk, data, offset)
}

func (v diskVolume) Flush() error               { return block.Sync(v.disk) }
func (diskVolume) NewBuffer(size uint64) []byte { return make([]byte, size) }
