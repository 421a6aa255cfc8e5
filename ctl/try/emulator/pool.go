package emulator

import (
	"os"

	"ringo/storage/file"
	"ringo/storage/pool"
)

// format makes an empty pool on a disk.
func format(f *os.File) error { return pool.Create(file.New(f, poolSize), 0) }
