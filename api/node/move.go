package node

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/cluster/migrate"
	"ringo/storage/block"
)

// Line opens a connection to the node to which a VM moves. Whoever gives it has made sure
// that it is a node of this installation.
type Line func(context.Context) (io.ReadWriteCloser, error)

// MoveOptions say how a VM moves.
type MoveOptions struct {
	migrate.Options
	To    string // address of the other node
	Check bool   // only look for obstacles
}

// Move sends a running VM to another node, with its definition and those of its disks
// that are this node's own. An error of the kind migrate.Obstacles has all that is in the
// way. After any error but ErrClosing the VM is here as before.
func (n *Node) Move(ctx context.Context, name string, open Line, o MoveOptions) error {
	v, err := n.VM(name)
	if err != nil {
		return err
	}
	if v.guest != nil {
		return fmt.Errorf("VM %s: %w, which moves it by itself", name, ErrForeign)
	}
	h, along, err := v.farewell()
	if err != nil {
		return err
	}
	line, err := open(ctx)
	if err != nil {
		return fmt.Errorf("VM %s: move to %s: %w", name, o.To, err)
	}
	defer line.Close()
	defer context.AfterFunc(ctx, func() { _ = line.Close() })()
	if o.Check {
		return migrate.Check(line, *h)
	}
	if err := v.operate(func() error { return v.travel(true) }); err != nil {
		return err
	}
	v.logf(LevelInfo, "VM %s: moves to %s", name, o.To)
	d, err := v.machine().Depart(along)
	if err != nil {
		return errors.Join(err, v.travel(false))
	}
	j := &journey{ID: h.ID, VM: name, Stage: stageLeaves, Address: o.To, Volumes: v.volumes(along)}
	o.Last = func(target string) error {
		j.Node = target
		return n.defs.keeper.note(*j)
	}
	o.Stood = func(t time.Duration) {
		v.logf(LevelInfo, "VM %s: stood still for %v on its way", name, t.Round(100*time.Microsecond))
	}
	err = migrate.Send(ctx, line, *h, d, o.Options)
	if errors.Is(err, migrate.ErrUnknown) {
		v.logf(LevelWarn, "VM %s: %v; it stands still until %s has said whether it runs there", name, err, o.To)
		runs, no := n.whereabouts(v, open, j)
		if no != nil {
			return errors.Join(err, no)
		}
		if runs {
			err = nil
		}
	}
	if err != nil {
		return errors.Join(err, v.stay(d, j, err))
	}
	return n.forsake(v, d, open, j)
}

// volumes are those of some of the VM's disks.
func (v *VM) volumes(disks []int) (names []string) {
	for _, i := range disks {
		if name := v.def().Disks[i].Volume; name != "" {
			names = append(names, name)
		}
	}
	return names
}

// farewell says what goes, or all that keeps the VM here.
func (v *VM) farewell() (*migrate.Hello, []int, error) {
	n, d := v.node, v.def()
	var obstacles migrate.Obstacles
	traits, err := v.machine().Traits()
	if err != nil {
		return nil, nil, err
	}
	text, _, err := n.VMText(v.Name())
	if err != nil {
		return nil, nil, err
	}
	if v.guest == nil {
		obstacles = v.rooted()
	}
	if v.Next() != nil && v.guest == nil { // the cluster tells the other node too
		obstacles = append(obstacles, "its definition was changed since it was turned on; start it anew, or change it back")
	}
	h := &migrate.Hello{ID: rand.Text(), From: n.Settings().Name, VM: v.Name(), Definition: string(text), Disks: map[int]uint64{}, Files: map[string]string{}}
	if h.Machine, err = json.Marshal(traits); err != nil {
		return nil, nil, err
	}
	for i := range d.Disks {
		k := &d.Disks[i]
		switch {
		case k.Device != "":
			obstacles = append(obstacles, fmt.Sprintf("its disk %d is %s of this machine; disks that move are volumes, images, or lie in RAM", i, k.Device))
		case k.SAN != "" && v.guest != nil: // both nodes reach it, and the cluster says whose it is
			h.SharedImages = h.SharedImages || sharedImage(*k)
		case k.SAN != "":
			obstacles = append(obstacles, fmt.Sprintf("its disk %d is the unit %s of a SAN, which this node does not hand over; disks that move are volumes, images, or lie in RAM", i, k.SAN))
		case !k.ReadOnly || k.Volume != "":
			h.Disks[i] = v.diskSize(i)
		}
	}
	for _, name := range d.Files() {
		data, _ := n.Bundle().File(name)
		h.Files[name] = checksum(data)
	}
	if len(obstacles) > 0 {
		return nil, nil, obstacles
	}
	var along []int
	for i := range d.Disks {
		if _, ok := h.Disks[i]; ok {
			along = append(along, i)
		}
	}
	return h, along, nil
}

// rooted says what of a VM of ringo.yaml would stay here.
func (v *VM) rooted() (obstacles migrate.Obstacles) {
	if why := v.node.Forgets(v.Name()); why != "" {
		obstacles = append(obstacles, why)
	}
	if all, err := v.node.Snapshots(v.Name()); err == nil && len(all) > 0 {
		obstacles = append(obstacles, fmt.Sprintf("it has %d snapshots, which would stay here; delete them first", len(all)))
	}
	return obstacles
}

func checksum(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

func (v *VM) diskSize(i int) uint64 {
	v.mu.Lock()
	defer v.mu.Unlock()
	if i >= len(v.disks) {
		return 0
	}
	return v.disks[i].Info().Size
}

// Forgets says why a VM that was given to another node or to the cluster would be here
// again after a restart of this node, and so run twice; empty if it would not.
func (n *Node) Forgets(name string) string {
	n.defs.change.Lock()
	defer n.defs.change.Unlock()
	k := n.defs.keeper
	if k.store != nil || !slices.ContainsFunc(k.first.VMs, func(v bundle.VM) bool { return v.Name == name }) {
		return ""
	}
	return "this node's bundle defines it, and the node keeps no changes, so that it would start the VM again after a restart; name a disk for them in ringo.yaml: node: {state: DEVICE}"
}

// flush makes stable what has arrived on disks.
func flush(disks []*block.Handle) (err error) {
	for _, d := range disks {
		err = errors.Join(err, block.Sync(d))
	}
	return err
}
