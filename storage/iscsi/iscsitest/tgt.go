//go:build linux

package iscsitest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringo/testkit/targettest"
)

// ErrNoTgt says that tgt is not there.
var ErrNoTgt = errors.New("tgt is not there; scripts/install.sh brings it")

// Tgt is Linux's target in user space, on loopback, with its files in a folder of its own.
type Tgt struct {
	Name   string // the target's
	Portal string // HOST:PORT

	bin   string
	home  string // its working directory
	store string // the type of its backing store
	image string
	env   []string
	kill  func()
}

// tgtFolder is where tgtd and tgtadm are: on this machine, or in the build folder, where
// scripts/install.sh has unpacked them.
func tgtFolder(build string) (bin string, env []string, err error) {
	if path, err := exec.LookPath("tgtd"); err == nil {
		return filepath.Dir(path), os.Environ(), nil
	}
	root, err := filepath.Abs(filepath.Join(build, "cache", "tgt"))
	if err != nil {
		return "", nil, err
	}
	if _, err := os.Stat(root + "/usr/sbin/tgtd"); err != nil {
		return "", nil, ErrNoTgt
	}
	return root + "/usr/sbin", append(os.Environ(), "LD_LIBRARY_PATH="+root+"/usr/lib/x86_64-linux-gnu:"+root+"/lib/x86_64-linux-gnu"), nil
}

// StartTgt serves a thin LUN 1 of size bytes, with digests, to any initiator.
func StartTgt(build, dir string, size int64) (*Tgt, error) {
	bin, env, err := tgtFolder(build)
	if err != nil {
		return nil, err
	}
	g := &Tgt{bin: bin, env: env, store: "rdwr", image: filepath.Join(dir, "disk")}
	if err := errors.Join(os.WriteFile(g.image, nil, 0o600), os.Truncate(g.image, size)); err != nil {
		return nil, err
	}
	return g.serve(dir)
}

// StartTgtOnRBD serves an RBD image likewise. root has the unpacked packages of tgt-rbd, and env
// leads to their libraries and to the cluster.
func StartTgtOnRBD(root, dir, image string, env []string) (*Tgt, error) {
	g := &Tgt{bin: root + "/usr/sbin", home: root, env: slices.Clone(env), store: "rbd", image: image}
	return g.serve(dir)
}

func (g *Tgt) serve(dir string) (*Tgt, error) {
	portals, err := targettest.FreeAddresses(1)
	if err != nil {
		return nil, err
	}
	_, port, _ := strings.Cut(portals[0], ":") // no two targets have the same name
	g.Name, g.Portal = "iqn.2026-01.org.example:tgt-"+port, portals[0]
	g.env = append(g.env, "TGT_IPC_SOCKET="+filepath.Join(dir, "control"))
	if err := g.start(); err != nil {
		return nil, err
	}
	return g, nil
}

// Restart kills the target and starts it again. The data stay; reservations and what Run has set
// are lost.
func (g *Tgt) Restart() error {
	g.kill()
	return g.start()
}

func (g *Tgt) start() (err error) {
	cmd := exec.Command(g.bin+"/tgtd", "-f", "-C", "7", "--iscsi", "portal="+g.Portal)
	cmd.Env, cmd.Dir = g.env, g.home
	if g.kill, err = targettest.StartChild(cmd); err != nil {
		return err
	}
	for end := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		if err = g.Run("--op show --mode target"); err == nil || time.Now().After(end) {
			break
		}
	}
	for _, args := range []string{
		"--op new --mode target --tid 1 -T " + g.Name,
		"--op new --mode logicalunit --tid 1 --lun 1 --bstype " + g.store + " -b " + g.image,
		"--op update --mode logicalunit --tid 1 --lun 1 --params thin_provisioning=1",
		"--op update --mode target --tid 1 -n HeaderDigest -v CRC32C,None",
		"--op update --mode target --tid 1 -n DataDigest -v CRC32C,None",
		"--op bind --mode target --tid 1 -I ALL",
	} {
		if err == nil {
			err = g.Run(args)
		}
	}
	if err != nil {
		g.Close()
	}
	return err
}

// Run gives arguments to tgtadm.
func (g *Tgt) Run(args string) error {
	cmd := exec.Command(g.bin+"/tgtadm", append([]string{"-C", "7", "--lld", "iscsi"}, strings.Fields(args)...)...)
	cmd.Env = g.env
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("tgtadm %s: %w: %s", args, err, out)
	}
	return nil
}

// Close ends the target. It does not end otherwise while it has units.
func (g *Tgt) Close() { g.kill() }
