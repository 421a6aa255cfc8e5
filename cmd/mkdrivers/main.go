package main

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/klauspost/compress/zstd"

	"ringo/boot/driverpack"
)

// cmdline is the driver VM's kernel command line. It makes a panic reset the
// VM, which Ringo takes as a failure. Without IPv6 the VM sends no frame of its
// own. The VM runs one program, so it needs no mitigations. It needs neither
// jitter entropy nor tracing, which would delay each restart. Large slabs make
// a frame's buffers cheaper.
const cmdline = "console=ttyS0 quiet panic=-1 oops=panic reboot=t ipv6.disable=1 mitigations=off init_on_alloc=0 slab_min_order=3 " +
	"audit=0 nowatchdog no_timer_check cryptomgr.notests transparent_hugepage=never " +
	"initcall_blacklist=jent_mod_init,trace_eval_init,tracer_init_tracefs,ftrace_check_for_weak_functions"

func main() {
	from := flag.String("from", "build/cache/drivers", "Debian's packages, unpacked")
	driverInit := flag.String("init", "build/driverinit", "the init of driver VMs")
	filesInit := flag.String("files-init", "build/filesinit", "the init of the helper that reads guests' files")
	out := flag.String("o", "build/ringo.drivers", "the pack")
	flag.Parse()
	if err := run(*from, *driverInit, *filesInit, *out); err != nil {
		fmt.Fprintln(os.Stderr, "mkdrivers:", err)
		os.Exit(1)
	}
}

func run(from, driverInit, filesInit, out string) error {
	images, _ := filepath.Glob(filepath.Join(from, "boot", "vmlinuz-*"))
	if len(images) != 1 {
		return fmt.Errorf("%s has %d kernels; scripts/install.sh drivers fetches one", from, len(images))
	}
	release := strings.TrimPrefix(filepath.Base(images[0]), "vmlinuz-")
	kernel, err := unpackKernel(images[0])
	if err != nil {
		return fmt.Errorf("%s: %w", images[0], err)
	}
	tree, err := readTree(from, release)
	if err != nil {
		return err
	}
	initramfs, err := tree.initramfs(driverInit)
	if err != nil {
		return err
	}
	fileReader, err := tree.fileReader(filesInit)
	if err != nil {
		return err
	}
	text, err := notices(from, driverInit, filesInit)
	if err != nil {
		return err
	}
	pack, err := driverpack.Write(driverpack.Description{Release: release, Cmdline: cmdline, Drivers: tree.ids()}, text, kernel, initramfs, fileReader)
	if err != nil {
		return err
	}
	return errors.Join(os.WriteFile(out+".txt", text, 0o644), os.WriteFile(out, pack, 0o644))
}

// unpackKernel returns the ELF file in a bzImage.
func unpackKernel(name string) ([]byte, error) {
	const setupSects, payloadOffset, payloadLength = 0x1f1, 0x248, 0x24c
	image, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	if len(image) < payloadLength+4 {
		return nil, errors.New("it is not a bzImage")
	}
	start := 512*(int(image[setupSects])+1) + int(binary.LittleEndian.Uint32(image[payloadOffset:]))
	end := start + int(binary.LittleEndian.Uint32(image[payloadLength:])) - 4 // the unpacked size follows
	if end < start || end > len(image) {
		return nil, errors.New("it is not a whole bzImage")
	}
	z, err := zstd.NewReader(nil)
	if err != nil {
		return nil, err
	}
	defer z.Close()
	kernel, err := z.DecodeAll(image[start:end], nil)
	if err == nil {
		_, err = elf.NewFile(bytes.NewReader(kernel))
	}
	return kernel, err
}
