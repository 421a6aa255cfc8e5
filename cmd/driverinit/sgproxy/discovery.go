package sgproxy

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"ringo/internal/scsiring"
)

const sdDriver = "/sys/bus/scsi/drivers/sd"

// discovery keeps the workers' paths in step with Linux's SCSI generic devices.
type discovery struct {
	log     func(format string, args ...any)
	workers []*worker

	mu     sync.Mutex          // held during a scan
	seen   map[string]instance // by the device's directory in /sys/class
	lastID uint32
}

// instance is one device. Linux gives its name to another after it has gone, but not its inode.
type instance struct {
	inode uint64
	id    uint32 // of its path; 0: it is no disk
}

func inode(path string) uint64 {
	var s unix.Stat_t
	_ = unix.Stat(path, &s)
	return s.Ino
}

func listenForUevents() (int, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, unix.NETLINK_KOBJECT_UEVENT)
	if err == nil {
		err = unix.Bind(fd, &unix.SockaddrNetlink{Family: unix.AF_NETLINK, Groups: 1})
	}
	return fd, err
}

// follow scans after each burst of events about SCSI generic devices, LUNs and Fibre Channel ports.
func (d *discovery) follow(events int) error {
	b := make([]byte, 8192)
	for due, luns := false, false; ; {
		flags := 0
		if due {
			flags = unix.MSG_DONTWAIT
		}
		switch n, _, err := unix.Recvfrom(events, b, flags); {
		case err == nil && bytes.Contains(b[:n], []byte(lunsChanged)), errors.Is(err, unix.ENOBUFS): // ENOBUFS: events were dropped
			due, luns = true, true
		case err == nil && !bytes.Contains(b[:n], []byte("scsi_generic")) && !bytes.Contains(b[:n], []byte("fc_host")),
			errors.Is(err, unix.EINTR):
		case err == nil:
			due = true
		case errors.Is(err, unix.EAGAIN):
			time.Sleep(100 * time.Millisecond) // more may follow
			d.scan()
			if luns {
				d.rescan()
			}
			due, luns = false, false
		default:
			return fmt.Errorf("uevents: %w", err)
		}
	}
}

func (d *discovery) scan() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for dir, old := range d.seen {
		if inode(dir) != old.inode {
			d.remove(old.id)
			delete(d.seen, dir)
		}
	}
	dirs, _ := filepath.Glob("/sys/class/scsi_generic/sg*")
	for _, dir := range dirs {
		if _, known := d.seen[dir]; known {
			continue
		}
		i := instance{inode: inode(dir)}
		var err error
		if i.id, err = d.add(dir); err == nil && inode(dir) != i.inode {
			err = os.ErrNotExist
		}
		if err != nil {
			d.log("%s: %v", filepath.Base(dir), err)
			d.remove(i.id)
			continue
		}
		d.seen[dir] = i
	}
	// Fail over after 2 s, where Linux would wait for the port to come back.
	ports, _ := filepath.Glob("/sys/class/fc_remote_ports/*/fast_io_fail_tmo")
	for _, p := range ports {
		_ = store(p, "2")
	}
	d.workers[0].setPorts(adapterPorts("/sys/class"))
	d.workers[0].PathsChanged()
	d.workers[0].write(scsiring.RegDoorbell, 0)
}

// add makes a path of a device that is a disk, and returns its ID.
func (d *discovery) add(class string) (uint32, error) {
	dir, err := filepath.EvalSymlinks(class + "/device")
	if err != nil {
		return 0, err
	}
	var p scsiring.PathInfo
	if _, err := fmt.Sscanf(filepath.Base(dir), "%d:%d:%d:%d", &p.Host, &p.Channel, &p.Target, &p.LUN); err != nil {
		return 0, err
	}
	if disk, err := isDisk(dir); !disk || err != nil {
		return 0, err
	}
	d.lastID++
	p.ID = d.lastID
	p.InitiatorWWPN = portName(fmt.Sprintf("/sys/class/fc_host/host%d", p.Host))
	p.TargetWWPN = portName(fmt.Sprintf("/sys/class/fc_transport/target%d:%d:%d", p.Host, p.Channel, p.Target))
	p.InitiatorSAS, p.TargetSAS = sasAddresses(dir)
	// The first worker lists the paths, so it comes last.
	for i := len(d.workers) - 1; i >= 0 && err == nil; i-- {
		err = d.workers[i].add(p, dir, "/dev/"+filepath.Base(class))
	}
	return p.ID, err
}

func (d *discovery) remove(id uint32) {
	for _, w := range d.workers {
		w.remove(id)
	}
}

// isDisk reports whether sd accepts a SCSI device, and leaves it unbound. RAID controllers show the
// members of their arrays to sg as ordinary disks, and hide them only from sd.
func isDisk(dir string) (bool, error) {
	if attribute(dir, "type") != "0" {
		return false, nil
	}
	name := filepath.Base(dir)
	if err := store(sdDriver+"/bind", name); errors.Is(err, unix.ENODEV) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	return true, store(sdDriver+"/unbind", name)
}
