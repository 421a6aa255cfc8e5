//go:build linux

package cephtest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringo/storage/iscsi/iscsitest"
	"ringo/testkit/targettest"
)

// ErrNoCeph says that Ceph is not there.
var ErrNoCeph = errors.New("there is no Ceph; scripts/install.sh ceph brings it")

const (
	osds = 3
	fsid = "52494e47-4f00-4000-8000-000000000000"
	// hang is how long a tool may take.
	hang = 3 * time.Minute
)

// configuration is a template. Its arguments are the cluster's ID, the monitor's address, the cluster's folder and the
// folder of Ceph's libraries.
const configuration = `[global]
fsid = %[1]s
mon host = v2:%[2]s
public addr = 127.0.0.1
cluster addr = 127.0.0.1
ms bind msgr1 = false
auth cluster required = none
auth service required = none
auth client required = none
run dir = %[3]s
crash dir = %[3]s
admin socket =
log file = %[3]s/$name.log
mon cluster log file = %[3]s/cluster.log
mon data = %[3]s/mon
mon data avail crit = 0
mon osd reporter subtree level = osd
osd data = %[3]s/osd$id
osd objectstore = memstore
memstore device bytes = 4294967296
osd crush chooseleaf type = 0
osd pool default size = 3
osd pool default min size = 2
rbd cache = false
plugin dir = %[4]s/ceph
erasure code dir = %[4]s/ceph/erasure-code
osd class dir = %[4]s/rados-classes
[mon]
public addr = v2:%[2]s
`

// Cluster is a running Ceph cluster.
type Cluster struct {
	Gateway *iscsitest.Tgt // its LUN 1 is the image

	root, dir string
	env       []string
	daemons   []func() // each kills one: the monitor, then the OSDs
}

// Start starts a cluster from the packages in a build folder, with an image of so many MiB. It keeps
// its files and logs in dir, whose name must be short enough for a socket.
func Start(build, dir string, mib int) (*Cluster, error) {
	root, err := filepath.Abs(filepath.Join(build, "cache", "ceph"))
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(root + "/usr/bin/ceph-osd"); err != nil {
		return nil, ErrNoCeph
	}
	c := &Cluster{root: root, dir: dir}
	if err := c.start(mib); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (c *Cluster) start(mib int) error {
	monitor, err := targettest.FreeAddresses(1)
	if err != nil {
		return err
	}
	file, libraries := filepath.Join(c.dir, "ceph.conf"), c.root+"/usr/lib/x86_64-linux-gnu"
	c.env = append(os.Environ(), "CEPH_CONF="+file, "PYTHONPATH="+c.root+"/usr/lib/python3/dist-packages",
		"LD_LIBRARY_PATH="+libraries+":"+libraries+"/ceph:"+c.root+"/lib/x86_64-linux-gnu")
	err = os.WriteFile(file, fmt.Appendf(nil, configuration, fsid, monitor[0], c.dir, libraries), 0o600)
	step := func(do func(...string) error, format string, args ...any) {
		if err == nil {
			err = do(strings.Fields(fmt.Sprintf(format, args...))...)
		}
	}
	step(c.run, "monmaptool --create --fsid %s --addv a [v2:%s] monmap", fsid, monitor[0])
	step(c.run, "ceph-mon -i a --mkfs --monmap monmap")
	step(c.daemon, "ceph-mon -i a -f")
	for i := range osds {
		uuid := fmt.Sprint(fsid[:len(fsid)-1], i+1)
		err = errors.Join(err, os.Mkdir(fmt.Sprint(c.dir, "/osd", i), 0o700))
		step(c.run, "ceph osd new %s", uuid)
		step(c.run, "ceph-osd -i %d --mkfs --osd-uuid %s", i, uuid)
		step(c.daemon, "ceph-osd -i %d -f", i)
	}
	step(c.run, "ceph osd pool create rbd 8")
	step(c.run, "rbd create --size %dM --image-feature layering rbd/disk", mib)
	for end := time.Now().Add(hang); err == nil; time.Sleep(200 * time.Millisecond) {
		var up int
		if up, err = c.Up(); up == osds {
			c.Gateway, err = iscsitest.StartTgtOnRBD(c.root, c.dir, "rbd/disk", c.env)
			break
		} else if err == nil && time.Now().After(end) {
			err = fmt.Errorf("only %d OSDs are up", up)
		}
	}
	return err
}

func (c *Cluster) command(ctx context.Context, words []string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, c.root+"/usr/bin/"+words[0], words[1:]...)
	cmd.Env, cmd.Dir = c.env, c.dir
	return cmd
}

func (c *Cluster) output(words ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), hang)
	defer cancel()
	out, err := c.command(ctx, words).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", strings.Join(words, " "), err, out)
	}
	return string(out), nil
}

func (c *Cluster) run(words ...string) error {
	_, err := c.output(words...)
	return err
}

func (c *Cluster) daemon(words ...string) error {
	kill, err := targettest.StartChild(c.command(context.Background(), words))
	if err == nil {
		c.daemons = append(c.daemons, kill)
	}
	return err
}

// Up returns how many OSDs the monitor counts as up.
func (c *Cluster) Up() (up int, err error) {
	out, err := c.output("ceph", "osd", "stat")
	if err == nil {
		_, err = fmt.Sscanf(out, "%d osds: %d up", new(int), &up)
	}
	return up, err
}

// KillOSD ends one of the OSDs 0 to 2 by SIGKILL. Its replicas are lost.
func (c *Cluster) KillOSD(id int) { c.daemons[1+id]() }

// Close ends all processes.
func (c *Cluster) Close() {
	if c.Gateway != nil {
		c.Gateway.Close()
	}
	for _, kill := range slices.Backward(c.daemons) {
		kill()
	}
}
