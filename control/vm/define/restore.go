package define

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/fault"
	"ringo/control/vm/locate"
	"ringo/internal/vmid"
	"ringo/machine/nvram"
	"ringo/node/store"
	"ringo/storage/pool"
)

// RestoreVM defines a VM of a backup on this node, with its NVRAM, or nothing. The notes say what has become
// of the volumes of a VM that it replaces.
func (s *Editor) RestoreVM(ctx context.Context, r v1.RestoreVM) (notes []string, err error) {
	defer s.Locks.VM(r.Name)()
	if r.DisksOnly && !r.Replace {
		if !r.Check {
			return nil, fault.Field("disks-only", "it needs replace or check")
		}
		return nil, s.checkVolumes(r.Volumes)
	}
	var lost *locate.Remote
	if !r.Replace {
		if lost, err = s.checkRestoredName(ctx, r); err != nil {
			return nil, err
		}
	}
	content, err := nvram.NewGeneration(r.NVRAM)
	switch {
	case err != nil:
		return nil, errcode.Invalid.New("nvram: "+err.Error(), "")
	case r.Replace:
		return s.replaceVM(ctx, r, content)
	case r.DiscardTPM:
		return nil, fault.Field("discard-tpm", "it needs replace")
	case r.Check:
		return nil, s.checkRestore(r)
	}
	_, err = s.save(ctx, change{name: r.Name, text: []byte(r.Text), proven: true, storeRefuses: lost == nil, create: func(text []byte) (err error) {
		if lost == nil {
			notes, err = s.defineRestored(ctx, r)
			return err
		}
		return s.Cluster.Member.TakeOver(ctx, lost.Node, lost.LocalVM, true, func() error { return s.Node.Editor.Receive(r.Name, text, lost.Identity) })
	}})
	if err != nil {
		return nil, err
	}
	v, err := s.Node.VMs.Find(r.Name)
	if err == nil {
		err = setNVRAM(v, content)
	}
	if err != nil {
		return nil, errors.Join(err, s.Node.Editor.Delete(r.Name, store.Any))
	}
	return notes, nil
}

// checkRestoredName checks that the name of a restored VM is free, or that of the same VM on a lost node. In that case
// it returns the lost VM.
func (s *Editor) checkRestoredName(ctx context.Context, r v1.RestoreVM) (*locate.Remote, error) {
	taken := s.Locator.CheckNoVM(ctx, r.Name)
	same := func(v locate.Remote) bool { return string(v.Identity.ID()) == r.Identity.ID }
	if taken == nil || !slices.ContainsFunc(s.Locator.Remote(r.Name), same) {
		return nil, taken
	}
	lost, err := s.FindLost(ctx, vmid.ID(r.Identity.ID).Selector())
	return &lost, err
}

// defineRestored adds a VM with the identity in r. If the cluster has a VM with that ID, the new one gets another.
func (s *Editor) defineRestored(ctx context.Context, r v1.RestoreVM) (notes []string, err error) {
	if r.Identity.ID+r.Identity.Claim.Name == "" || !s.Node.VMs.HasIDs() {
		return nil, s.Node.Editor.Define(r.Name, []byte(r.Text), "")
	}
	identity, err := restoredIdentity(r.Name, r.Identity)
	if err != nil {
		return nil, err
	}
	if s.hasID(ctx, identity.ID()) {
		identity = vmid.New().Identity()
		notes = []string{"it has a new ID, since another VM has the original's"}
	}
	return notes, s.Node.Editor.Receive(r.Name, []byte(r.Text), identity)
}

// hasID reports whether any node that answers has a VM with an ID.
func (s *Editor) hasID(ctx context.Context, id vmid.ID) bool {
	if _, err := s.VMs.Resolve(id.Selector()); err == nil || !s.Cluster.Joined() {
		return err == nil
	}
	node, _, err := s.Locator.NodeOf(ctx, s.Cluster.SystemUser(), id.Selector())
	return node != "" || err != nil // the errors name nodes that have the VM
}

// restoredIdentity checks an identity that a backup or another installation has supplied, and converts it.
func restoredIdentity(name string, from v1.VMIdentity) (vmid.Identity, error) {
	if err := backup.CheckIdentity(from); err != nil {
		return "", fault.Field("identity", "%v", err)
	}
	id := cmp.Or(vmid.ID(from.ID), vmid.New())
	identity := id.Identity()
	if c := from.Claim; c.Name != "" {
		// No snapshot from before the IDs has this mark, so the claim reaches only backups and replicas.
		identity = id.WithClaim(vmid.Claim{Name: c.Name, Mark: string(vmid.New()), UUID: c.UUID, Time: time.Now()})
	}
	for _, former := range from.FormerNames {
		identity = identity.Renamed(former, name)
	}
	return identity, nil
}

// checkVolumes checks the names and sector sizes of the volumes that a restore will create.
func (s *Editor) checkVolumes(all []v1.RestoreVolume) error {
	for _, v := range all {
		p, name, err := s.Node.Pools.Volume(v.Name)
		if err != nil {
			return err
		}
		if err := pool.CheckName(name); err != nil {
			return errcode.Invalid.New(err.Error(), "give the VM a shorter name")
		}
		if p.Sector() != v.Sector {
			return errcode.Invalid.New(fmt.Sprintf("volume %s would have sectors of %d bytes, and the guest has used %d", v.Name, p.Sector(), v.Sector), "choose another pool")
		}
	}
	return nil
}

func (s *Editor) checkRestore(r v1.RestoreVM) error {
	if err := s.checkVolumes(r.Volumes); err != nil {
		return err
	}
	if _, err := restoredIdentity(r.Name, r.Identity); err != nil {
		return err
	}
	_, err := s.Node.VMs.Validate(r.Name, []byte(r.Text))
	if wrong, ok := errors.AsType[bundle.Problems](err); ok { // their lines are of no text that the user has
		var found []string
		for _, p := range wrong {
			found = append(found, p.Msg)
		}
		return errcode.Conflict.New("this node cannot have the VM: "+strings.Join(found, "; "), "give the node what it lacks; a new identity avoids addresses that are taken")
	}
	return err
}
