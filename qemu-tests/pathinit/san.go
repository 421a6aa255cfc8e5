//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"

	"golang.org/x/sys/unix"

	"ringo/qemu-tests/linuxio"
	"ringo/qemu-tests/pathspeed"
)

// measureISCSI logs in with open-iscsi's defaults and both digests.
func measureISCSI(o pathspeed.Options) error {
	login := exec.Command("/sbin/iscsistart", "-i", pathspeed.Initiator("iqn", o["address"]), "-t", o["target"], "-g", "1",
		"-a", pathspeed.TargetAddress, "-p", pathspeed.ISCSIPort,
		"-P", "node.conn[0].iscsi.HeaderDigest=CRC32C", "-P", "node.conn[0].iscsi.DataDigest=CRC32C")
	if out, err := login.CombinedOutput(); err != nil {
		return fmt.Errorf("iscsistart: %w: %s", err, out)
	}
	for _, digest := range []string{"header_digest", "data_digest"} {
		on, err := os.ReadFile("/sys/class/iscsi_connection/connection1:0/" + digest)
		if strings.TrimSpace(string(on)) != "1" {
			return fmt.Errorf("%s is %q (%v)", digest, on, err)
		}
	}
	return measureDisk("sda", o)
}

// measureNVMe connects with both digests. The kernel refuses a target without them.
func measureNVMe(o pathspeed.Options) error {
	connect := fmt.Sprintf("transport=tcp,traddr=%s,trsvcid=%s,nqn=%s,hostnqn=%s,hdr_digest,data_digest",
		pathspeed.TargetAddress, pathspeed.NVMePort, o["target"], pathspeed.Initiator("nqn", o["address"]))
	if err := os.WriteFile("/dev/nvme-fabrics", []byte(connect), 0); err != nil {
		return err
	}
	return measureDisk("nvme0n1", o)
}

// measureNFS mounts the export with the default options, and measures the file
// of a LUN that is in no pool.
func measureNFS(o pathspeed.Options) error {
	options := fmt.Sprintf("vers=4.2,addr=%s,clientaddr=%s", pathspeed.TargetAddress, o["address"])
	if err := errors.Join(os.Mkdir("/nas", 0o755), unix.Mount(pathspeed.TargetAddress+":"+o["target"], "/nas", "nfs4", 0, options)); err != nil {
		return err
	}
	f, err := os.OpenFile("/nas/ringo-lun-1/data", os.O_RDWR|unix.O_DIRECT, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	return measureFile(f, o)
}

// measureDisk runs the loads past the page cache and without an I/O scheduler.
func measureDisk(name string, o pathspeed.Options) error {
	f, err := pathspeed.Await(func() (*os.File, error) { return os.OpenFile("/dev/"+name, os.O_RDWR|unix.O_DIRECT, 0) })
	if err != nil {
		return err
	}
	defer f.Close()
	schedulers, _ := filepath.Glob("/sys/block/*/queue/scheduler") // the pattern is valid
	for _, s := range schedulers {
		if now, _ := os.ReadFile(s); strings.Contains(string(now), "[") {
			if err := os.WriteFile(s, []byte("none"), 0); err != nil {
				return err
			}
		}
	}
	return measureFile(f, o)
}

func measureFile(f *os.File, o pathspeed.Options) error {
	buf, err := unix.Mmap(-1, 0, pathspeed.MiB, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return err
	}
	debug.SetGCPercent(-1) // Go's work is not Linux's
	return pathspeed.DiskBench{Disk: disk{f}, Buffer: buf, Meter: busyTicks}.Run(o)
}

// disk implements pathspeed.Disk.
type disk struct{ *os.File }

// Prepare takes the cheaper way: one system call for a single request, else asynchronous I/O.
func (d disk) Prepare(l pathspeed.Load, buf []byte) (pathspeed.Queue, error) {
	op := linuxio.Read
	if l.Write {
		op = linuxio.Write
	}
	if l.Depth == 1 {
		return linuxio.Single{File: d.File, Op: op, Buffer: buf}, nil
	}
	return linuxio.NewQueue(d.File, op, buf, l.Size, l.Depth)
}
