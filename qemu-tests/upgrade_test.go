package qemutests

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/internal/tier"
	"ringo/storage/iscsi/memtarget"
)

// releasedImage is the image of the last release in the build folder; scripts/released.sh makes it.
const releasedImage = "cache/ringo-released"

// upgradeStep is one step of an upgrade. The cluster must be whole again after each.
type upgradeStep struct {
	what string
	do   func() error
}

// TestUpgrade takes three nodes from the last release to this version, while a protected VM
// writes to a LUN and checks what it reads back. In each failover both surviving nodes have
// the other version than the one that is lost.
func TestUpgrade(t *testing.T) {
	tier.SoakOnly(t)
	runUpgrade(t, releasedCluster(t, "nodes-upgrade", 3), func(ctx context.Context, nodes []*Managed, released, current []byte) []upgradeStep {
		one, two, three := nodes[0], nodes[1], nodes[2]
		return []upgradeStep{
			{"start a protected VM", func() error { return begin(ctx, nodes) }},
			{"bring it to node3", func() error { return bring(ctx, nodes, three) }},
			{"update node3, which drains it", func() error { return three.replace(ctx, current) }},
			{"live migration from old to new", func() error { return bring(ctx, nodes, three) }},
			{"live migration from new to old", func() error { return bring(ctx, nodes, one) }},
			{"failover from new to old", func() error { return failOver(ctx, nodes, three) }},
			{"update node2", func() error { return two.replace(ctx, current) }},
			{"failover from old to new", func() error { return failOver(ctx, nodes, one) }},
			// A node whose new image fails its trial starts the old one on what the new one has stored.
			{"node2 goes back to the release", func() error { return two.replace(ctx, released) }},
			{"live migration to node2", func() error { return bring(ctx, nodes, two) }},
			{"cluster update through an old node", func() error { return one.UpdateCluster(ctx, current, t.Logf) }},
		}
	})
}

// TestUpgradePair has each version go on alone by a quorum disk that the other one has written.
func TestUpgradePair(t *testing.T) {
	s := releasedCluster(t, "nodes-upgrade-pair", 2)
	// tgt has no COMPARE AND WRITE.
	tie := &memtarget.Target{Name: "iqn.2026-01.org.example:tie", Unit: memtarget.NewUnit(1 << 20)}
	portal, err := tie.Listen()
	require.NoError(t, err)
	defer tie.Close()
	s.Config += fmt.Sprintf("  - {name: tie, portals: [%q], target: %q}\n", strings.Replace(portal, "127.0.0.1", "10.0.2.2", 1), tie.Name)
	runUpgrade(t, s, func(ctx context.Context, nodes []*Managed, _, current []byte) []upgradeStep {
		one, two := nodes[0], nodes[1]
		// After a node is back, the leader takes a moment to enter both in the record again.
		armed := upgradeStep{"the quorum disk is armed", func() error { return awaitArmed(ctx, tie.Unit) }}
		return []upgradeStep{
			{"name the quorum disk", func() error {
				return one.Do(ctx, http.MethodPut, "/v1/cluster/tie-break", "", v1.TieBreak{Unit: "tie/1"}, nil)
			}},
			armed,
			{"start a protected VM", func() error { return begin(ctx, nodes) }},
			{"bring it to node2", func() error { return bring(ctx, nodes, two) }},
			{"update node2, which drains it", func() error { return two.replace(ctx, current) }},
			armed,
			{"failover from new to old", func() error { return failOver(ctx, nodes, two) }},
			armed,
			{"failover from old to new", func() error { return failOver(ctx, nodes, one) }},
			armed,
			{"cluster update through the old node", func() error { return one.UpdateCluster(ctx, current, t.Logf) }},
		}
	})
}

// awaitArmed waits until the record on a quorum disk lets either node go on alone.
func awaitArmed(ctx context.Context, disk *memtarget.Unit) error {
	const count = 48 // offset of the number of nodes that may (docs/internals/cluster.md)
	for {
		err := disk.View(func(record []byte) error {
			if record[count] != 2 {
				return fmt.Errorf("the record names %d nodes", record[count])
			}
			return nil
		})
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// releasedCluster schedules a test, and gives it a test case of so many nodes of the last release.
func releasedCluster(t *testing.T, name string, count int) Case {
	schedule(t)
	if why, err := os.ReadFile(filepath.Join(lab.Build, releasedImage+".absent")); err == nil {
		t.Skip(strings.TrimSpace(string(why)))
	}
	s := updatableCluster(nodeFiles(), nodeDisks())
	s.Name, s.Nodes, s.Image, s.Timeout = name, count, releasedImage, 40*time.Minute
	return s
}

// runUpgrade makes a cluster of the nodes, takes the steps, and has the guest verify its disk.
func runUpgrade(t *testing.T, s Case, steps func(ctx context.Context, nodes []*Managed, released, current []byte) []upgradeStep) {
	s.Manage = func(ctx context.Context, nodes []*Managed) error {
		released, err := os.ReadFile(filepath.Join(lab.Build, releasedImage))
		if err != nil {
			return err
		}
		current, err := os.ReadFile(filepath.Join(lab.Build, "ringo"))
		if err != nil {
			return err
		}
		if err := gather(ctx, nodes); err != nil {
			return err
		}
		for _, step := range steps(ctx, nodes, released, current) {
			t.Log(time.Now().Format(time.TimeOnly), step.what)
			err := step.do()
			if err == nil {
				err = settled(ctx, nodes)
			}
			if err != nil {
				return fmt.Errorf("%s: %w", step.what, err)
			}
		}
		at, err := whereabouts(ctx, nodes, clusterVM, "")
		if err != nil {
			return err
		}
		return at.finish(ctx, clusterVM)
	}
	report(t, lab.Run(t.Context(), s, uint64(rand.Uint32())))
}

// bring waits until the cluster's VM works, and migrates it to a node unless it is there.
func bring(ctx context.Context, nodes []*Managed, to *Managed) error {
	at, err := whereabouts(ctx, nodes, clusterVM, "")
	if err == nil {
		err = at.read(ctx, clusterVM, `RINGO-STEP`)
	}
	if err != nil || at == to {
		return err
	}
	return migrateTo(ctx, at, to, clusterVM)
}

// failOver cuts the power of a node while it has the cluster's VM, which must then work on another.
func failOver(ctx context.Context, nodes []*Managed, from *Managed) error {
	if err := bring(ctx, nodes, from); err != nil {
		return err
	}
	if err := lose(ctx, nodes, from, clusterVM, true); err != nil {
		return err
	}
	at, err := whereabouts(ctx, nodes, clusterVM, from.Name)
	if err != nil {
		return err
	}
	return at.read(ctx, clusterVM, `RINGO-STEP`)
}

// replace restarts a node with another image, and waits until the node keeps that one.
func (n *Managed) replace(ctx context.Context, image []byte) error {
	before, err := client.Get[v1.Node](ctx, n.Client, "/v1/node")
	if err != nil {
		return err
	}
	if err := n.Send(ctx, http.MethodPost, "/v1/node/update", bytes.NewReader(image), int64(len(image)), nil); err != nil {
		return err
	}
	if err := n.restart(ctx); err != nil {
		return err
	}
	if err := n.runs(ctx, map[string]string{"a": "b", "b": "a"}[before.Slot]); err != nil {
		return err
	}
	return n.logs(ctx, `the new image of Ringo runs well`)
}

// settled waits until every node hears a leader and finds that all members answer, vote and take VMs.
func settled(ctx context.Context, nodes []*Managed) error {
	for _, n := range nodes {
		for {
			c, err := client.Get[v1.Cluster](ctx, n.Client, "/v1/cluster")
			if err != nil {
				return fmt.Errorf("%s: %w", n.Name, err)
			}
			whole := len(c.Members) == len(nodes) && slices.ContainsFunc(c.Members, func(m v1.Member) bool { return m.Leads })
			for _, m := range c.Members {
				whole = whole && m.Votes && m.Problem == "" && !m.Away
			}
			if whole {
				break
			}
			select {
			case <-ctx.Done():
				return fmt.Errorf("%s finds the members %+v", n.Name, c.Members)
			case <-time.After(200 * time.Millisecond):
			}
		}
	}
	return nil
}
