//go:build linux

package main

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"ringo/qemu-tests/linuxio"
	"ringo/qemu-tests/modules"
)

const (
	nasRoot   = "/srv"
	nfsdDir   = "/proc/fs/nfsd"
	mountPort = "20048"
	// graceSeconds is the shortest grace period that Linux takes.
	graceSeconds = "10"
	// nfsdThreads is large enough for the stalled writes of many tests at once.
	nfsdThreads = "64"
	fillerFile  = nasRoot + "/filler"
)

// nas serves the file system on the VM's disk by NFS.
type nas struct{ stalls stalls }

func (*nas) modules() []string { return nil }

func (*nas) start() error {
	errs := []error{unix.Mount("proc", "/proc", "proc", 0, ""), modules.LoadFromPack(modules.NFSServer()...)}
	for _, dir := range []string{nasRoot, "/run/rpcbind", "/var/lib/nfs/v4recovery", "/var/lib/nfs/ganesha", "/var/run/ganesha"} {
		errs = append(errs, os.MkdirAll(dir, 0o755))
	}
	return errors.Join(append(errs,
		os.Symlink("/proc/self/mounts", "/etc/mtab"), unix.Mount("/dev/vda", nasRoot, "ext4", 0, ""),
		linuxio.StartNIC("lo", netip.MustParseAddr("127.0.0.1"), 65536), linuxio.StartNIC("eth0", netip.MustParseAddr("10.0.2.15"), 1500),
		daemon("111", "/sbin/rpcbind", "-f"),
	)...)
}

func (n *nas) command(words []string) error {
	switch {
	case is(words, "address", 1):
		address, err := netip.ParseAddr(words[1])
		if err != nil {
			return err
		}
		return linuxio.StartNIC("eth0", address, 1500)
	case is(words, "nfsd", 0):
		return errors.Join(unix.Mount("nfsd", nfsdDir, "nfsd", 0, ""), tool("/usr/sbin/exportfs", "-r"),
			daemon(mountPort, "/usr/sbin/rpc.mountd", "--foreground", "--port", mountPort), startNFSD())
	case is(words, "export", 3):
		return errors.Join(makeFolder(words[1]), tool("/usr/sbin/exportfs", "-o", words[3]+",no_subtree_check", words[2]+":"+words[1]))
	case is(words, "restart", 0):
		return errors.Join(tool("/usr/sbin/rpc.nfsd", "0"), tool("/usr/sbin/exportfs", "-f"), startNFSD())
	case is(words, "ganesha", 1):
		return errors.Join(makeFolder(words[1]), startGanesha(words[1]))
	case is(words, "stall", 1):
		return n.stalls.begin(words[1])
	case is(words, "finish", 1):
		return n.stalls.end(words[1])
	case is(words, "fill", 0):
		return fill()
	case is(words, "empty", 0):
		return os.Remove(fillerFile)
	}
	return fmt.Errorf("unknown command %q", words)
}

func makeFolder(path string) error {
	defer unix.Sync()
	return os.MkdirAll(path, 0o755)
}

func tool(name string, args ...string) error {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", name, err, out)
	}
	return nil
}

// daemon starts a program, and waits until it listens on a port.
func daemon(port, name string, args ...string) error {
	cmd := exec.Command(name, args...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	if err := cmd.Start(); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for {
		if c, err := net.Dial("tcp4", "127.0.0.1:"+port); err == nil {
			return c.Close()
		}
		select {
		case err := <-ended:
			return fmt.Errorf("%s has ended: %v", name, err)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func startNFSD() error { return tool("/usr/sbin/rpc.nfsd", "--grace-time", graceSeconds, nfsdThreads) }

func startGanesha(path string) error {
	config := strings.NewReplacer("$path", path, "$port", mountPort).Replace(`
NFS_CORE_PARAM { MNT_Port = $port; Enable_NLM = false; Enable_RQUOTA = false; Protocols = 3, 4; }
NFSV4 { Graceless = true; UseGetpwnam = true; DomainName = "nas"; Only_Numeric_Owners = true; }
NFS_KRB5 { Active_krb5 = false; }
EXPORT { Export_Id = 1; Path = $path; Pseudo = $path; Access_Type = RW; Squash = No_Root_Squash; SecType = sys; FSAL { Name = VFS; } }
`)
	if err := os.WriteFile("/etc/ganesha.conf", []byte(config), 0o644); err != nil {
		return err
	}
	return daemon("2049", "/usr/bin/ganesha.nfsd", "-F", "-f", "/etc/ganesha.conf", "-L", "STDERR")
}

// fill uses up all free space of the file system.
func fill() error {
	f, err := os.Create(fillerFile)
	if err != nil {
		return err
	}
	defer f.Close()
	for size, step := int64(0), int64(64<<20); step >= 4096; {
		switch err := unix.Fallocate(int(f.Fd()), 0, size, step); err {
		case nil:
			size += step
		case unix.ENOSPC:
			step /= 2
		default:
			return err
		}
	}
	return f.Sync()
}
