package cases

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	qt "ringo/qemu-tests"
)

// release is an earlier version. scripts/released.sh builds its image and its ringoctl.
type release struct {
	name, number string // its commit, and its level
	// pools says that it has cluster pools, UEFI and backups. The VM then has a mirrored volume, and
	// otherwise a LUN.
	pools bool
	// users says that its nodes store changes of users, and an audit log.
	users bool
	// formats says that it has NVRAM volumes and partial extents.
	formats bool
	// tpm says that its VMs can have one.
	tpm bool
	// levels says that it stores its level, and knows the keys that came with release 0.4.
	levels bool
	// site says that it has all that a releasedSite needs.
	site bool
}

var releases = []release{
	{name: "6a4c0055", number: "0.4", pools: true, users: true, formats: true, tpm: true, levels: true, site: true},
	{name: "51955e2c", number: "0.3", pools: true, users: true, formats: true, tpm: true},
	{name: "140b9c87", number: "0.2", pools: true, users: true},
	{name: "d24fb62", number: "0.1"},
}

// image is the release's image in the build folder.
func (r release) image() string { return "cache/ringo-" + r.name }

func (r release) ringoctl() ringoctlPath { return ringoctlPath("cache/ringoctl-" + r.name) }

// ringoctlPath is a version of ringoctl in the build folder.
type ringoctlPath string

const currentRingoctl ringoctlPath = "ringoctl"

// run runs a command with a key folder, and returns its standard output.
func (p ringoctlPath) run(ctx context.Context, keys string, args ...string) (string, error) {
	var program string
	if err := lab.Need(string(p), &program); err != nil {
		return "", err
	}
	var stderr bytes.Buffer
	c := exec.CommandContext(ctx, program, append([]string{"--config", keys}, args...)...)
	c.Stderr = &stderr
	out, err := c.Output()
	if err != nil {
		return "", fmt.Errorf("%s %q: %w: %s%s", p, args, err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}

// at runs a command as a node's administrator.
func (p ringoctlPath) at(ctx context.Context, n *qt.Managed, args ...string) (string, error) {
	return p.run(ctx, n.Keys, append([]string{"--node", n.Name + "=" + n.Config.Address}, args...)...)
}

// schedule schedules a test, unless the release cannot be built.
func (r release) schedule(t *testing.T) {
	schedule(t)
	if why, err := os.ReadFile(filepath.Join(lab.Build, r.image()+".absent")); err == nil {
		t.Skip(strings.TrimSpace(string(why)))
	}
}

// cluster schedules a test, and gives it a test case of so many nodes of the release.
func (r release) cluster(t *testing.T, name string, count int) qt.Case {
	r.schedule(t)
	s := nodesCluster(nodeFiles(), nodeDisks())
	if r.pools {
		s = poolCluster(nodeFiles(), nodeDisks())
		s.Memory, s.Arrays = "1G", []string{qt.Tgt, qt.Tgt}
		checks := "uefi-variable,input"
		if r.tpm {
			checks = "tpm-counter," + checks
		}
		cd, err := lab.Read(guestCD(nodeFiles(), checks)) // once: a migration needs equal files
		require.NoError(t, err)
		s.Files["cd"] = qt.Source{Bytes: func() []byte { return cd }}
	}
	s.Forbid = append(s.Forbid, "HA VMs could not be migrated") // by a drain
	s.Name, s.Nodes, s.Timeout = name+"-"+r.name, count, 90*time.Minute
	return updatable(s)
}

// run boots the nodes with the release, makes a cluster of them if they are several, and takes the steps.
func (r release) run(t *testing.T, s qt.Case, steps func(*upgrade) []upgradeStep) {
	r.runWithOutsiders(t, s, 0, steps)
}

// upgradeStepTime ends a step that hangs.
const upgradeStepTime = 20 * time.Minute

// runWithOutsiders leaves the last so many nodes out of the cluster.
func (r release) runWithOutsiders(t *testing.T, s qt.Case, outsiders int, steps func(*upgrade) []upgradeStep) {
	users := &releasedUsers{ctx: t.Context(), from: r, exports: t.TempDir()}
	s.Image, s.MakeKeys = r.image(), users.makeKeys
	s.Manage = func(ctx context.Context, all []*qt.Managed) (err error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		limit := time.AfterFunc(upgradeStepTime, cancel)
		defer limit.Stop()
		nodes := all[:len(all)-outsiders]
		u := &upgrade{ctx: ctx, nodes: nodes, outsiders: all[len(nodes):], from: r, users: users}
		users.ctx, u.backups = ctx, &releasedBackups{u: u, folder: t.TempDir()}
		if u.released, err = lab.Read(qt.Source{Build: r.image()}); err != nil {
			return err
		}
		if u.current, err = lab.Read(qt.Source{Build: "ringo-release"}); err != nil {
			return err
		}
		clustered := len(nodes) > 1
		if clustered {
			if err := gather(ctx, nodes); err != nil {
				return err
			}
		}
		for _, step := range steps(u) {
			t.Log(time.Now().Format(time.TimeOnly), step.what)
			limit.Reset(upgradeStepTime)
			err := step.do()
			if err == nil && clustered {
				err = settled(ctx, nodes)
			}
			if err != nil {
				return fmt.Errorf("%s: %w", step.what, err)
			}
		}
		return nil
	}
	report(t, lab.Run(t.Context(), s, uint64(rand.Uint32())))
}
