package packlinux

import (
	"errors"
	"sync/atomic"

	"ringo/boot"
	"ringo/hv"
)

// ErrReset says why a VM has tried to load its kernel again.
var ErrReset = errors.New("it has reset itself, as Linux does after a panic")

// Boot is the one boot of a VM. Linux resets the VM after a panic. That must end the VM, and not boot it again.
type Boot struct {
	Kernel, Initrd boot.File
	// OnReset is called when the VM resets itself. It must not block.
	OnReset func()

	loaded atomic.Bool
}

// Files is for hv.Config.
func (b *Boot) Files() (*hv.Files, error) {
	return &hv.Files{Kernel: kernel{b.Kernel, b}, Initrd: b.Initrd, Close: func() error { return nil }}, nil
}

// Start calls the VM's start. Afterwards the kernel cannot be loaded.
func (b *Boot) Start(start func() error) error {
	defer b.loaded.Store(true)
	return start()
}

type kernel struct {
	boot.File
	boot *Boot
}

func (k kernel) ReadAt(p []byte, off int64) (int, error) {
	if k.boot.loaded.Load() {
		k.boot.OnReset()
		return 0, ErrReset
	}
	return k.File.ReadAt(p, off)
}
