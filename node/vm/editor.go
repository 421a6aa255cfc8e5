package vm

import (
	"cmp"
	"fmt"
	"slices"

	"ringo/api/bundle"
	"ringo/config/settings"
	"ringo/internal/vmid"
	"ringo/node/network"
	"ringo/node/store"
)

// Editor changes ringo.yaml and the VMs with it. A change is made in the text, validated like a
// bundle, stored, and then applied. After an error nothing has changed.
type Editor struct {
	VMs *Manager
	// Check validates the settings other than VMs, and Extend applies them before the VMs are changed.
	// Applied is called last, unless the change cannot concern the host's devices.
	Check   func(tx store.Tx, next *bundle.Bundle) error
	Extend  func(last, next *store.Draft)
	Applied func(store.Tx)
	// HasSnapshots reports whether snapshots of a VM's name may exist.
	HasSnapshots func(vm string) bool
}

// editMode holds the ways in which an internal change differs from a user's.
type editMode int

const (
	keepMACs     editMode = 1 << iota // a VM has run with the definition
	transferring                      // it is a step of a store.Transfer
)

// Define creates a VM or changes the one of that name. The definition is an entry of vms in
// ringo.yaml. seen is the version that it replaces, store.Any, or empty for a VM that must be new. A
// powered-on VM gets live changes immediately, and the rest at its next start. New NICs get random
// MAC addresses.
func (e *Editor) Define(name string, definition []byte, seen string) error {
	return e.define(name, definition, seen, 0)
}

// Restore stores a definition with which a VM has run before. Unlike Define it keeps the MAC addresses.
func (e *Editor) Restore(name string, definition []byte, seen string) error {
	return e.define(name, definition, seen, keepMACs)
}

// Receive adds a VM that has existed elsewhere or earlier. It keeps its MAC addresses and its identity. From level 0.5
// on, an identity without an ID gets one, with a claim.
func (e *Editor) Receive(name string, definition []byte, x vmid.Identity) error {
	tx := e.VMs.env.Config.Lock()
	defer tx.Unlock()
	if _, err := e.editable(tx, name, ""); err != nil {
		return err
	}
	return e.commitReceived(tx, name, definition, x, keepMACs)
}

func (e *Editor) commitReceived(tx store.Tx, name string, definition []byte, x vmid.Identity, mode editMode) error {
	d, err := draftOneVM(tx, name, mode, putVM(name, definition))
	if err != nil {
		return err
	}
	d.Identity = &x
	return e.commitDraft(tx, mode, d)
}

// Revert gives an existing VM, local or HA, an earlier definition. The VM keeps the settings that survive a revert,
// such as its tags, which control access to it.
func (e *Editor) Revert(v *VM, definition []byte) error {
	if v.keeper().isCurrent(definition) {
		return nil
	}
	return v.keeper().amend(e, true, func(now []byte) ([]byte, error) {
		kept := bundle.SettingPaths(func(s bundle.Setting) bool { return s.SurvivesRevert })
		return settings.CopyKeys(definition, now, kept...)
	})
}

// Delete removes a stopped VM with its RAM disks. Its other disks stay.
func (e *Editor) Delete(name, seen string) error { return e.remove(name, seen, 0) }

func (e *Editor) define(name string, definition []byte, seen string, mode editMode) error {
	return e.edit(name, seen, mode, func([]byte) ([]byte, error) { return definition, nil })
}

func (e *Editor) remove(name, seen string, mode editMode) error {
	if _, err := e.VMs.Find(name); err != nil {
		return err
	}
	tx := e.VMs.env.Config.Lock()
	defer tx.Unlock()
	if _, err := e.editable(tx, name, seen); err != nil {
		return err
	}
	return e.commitVM(tx, name, mode, func(t *settings.Tree) error {
		t.Delete("vms", name)
		return nil
	})
}

// edit changes the definition of one VM. change gets nil for a new one.
func (e *Editor) edit(name, seen string, mode editMode, change func([]byte) ([]byte, error)) error {
	tx := e.VMs.env.Config.Lock()
	defer tx.Unlock()
	text, err := e.editable(tx, name, seen)
	if err == nil {
		text, err = change(text)
	}
	if err != nil {
		return err
	}
	return e.commitVM(tx, name, mode, putVM(name, text))
}

func putVM(name string, definition []byte) store.Change {
	return func(t *settings.Tree) error { return t.Put("vms", name, definition) }
}

// editable returns the definition of a local VM, unless it has another version than seen.
func (e *Editor) editable(tx store.Tx, name, seen string) ([]byte, error) {
	if v := e.VMs.lookup(name); v != nil && v.IsHA() {
		return nil, fmt.Errorf("VM %s: %w", name, ErrHA)
	}
	text, now, err := tx.VMText(name)
	switch {
	case err != nil:
		return nil, err
	case seen == "" && now != "":
		return nil, fmt.Errorf("VM %s: %w", name, ErrExists)
	case seen != store.Any && seen != now:
		if now == "" {
			now = "none, since it is gone"
		}
		return nil, fmt.Errorf("VM %s: %w: the change is for version %s, and it has version %s; look at it again", name, store.ErrChanged, seen, now)
	}
	return text, nil
}

// Apply replaces ringo.yaml. seen is the version that it replaces, or store.Any. Redacted secrets
// keep their values.
func (e *Editor) Apply(text []byte, seen string) error {
	tx := e.VMs.env.Config.Lock()
	defer tx.Unlock()
	d, err := e.replacement(tx, text, seen)
	if err != nil {
		return err
	}
	return e.commitDraft(tx, 0, d)
}

// replacement returns the draft of a whole ringo.yaml. Errors about the VMs that it changes name its
// lines.
func (e *Editor) replacement(tx store.Tx, text []byte, seen string) (*store.Draft, error) {
	change, written, err := tx.Replacement(text, seen)
	if err != nil {
		return nil, err
	}
	d, err := draft(tx, 0, change)
	if err == nil {
		d.Bundle.UseLinesOf(written, tx.Bundle())
		err = cmp.Or(checkProtectedKept(tx.Bundle(), d.Bundle), e.checkTPMsStay(tx, d))
	}
	return d, err
}

// Change edits ringo.yaml. The definitions of VMs are taken as they are.
func (e *Editor) Change(change store.Change) error {
	tx := e.VMs.env.Config.Lock()
	defer tx.Unlock()
	return e.commit(tx, keepMACs, change)
}

// Preview returns the changes that Apply would make, or its error.
func (e *Editor) Preview(text []byte, seen string) ([]settings.Change, error) {
	tx := e.VMs.env.Config.Lock()
	defer tx.Unlock()
	d, err := e.replacement(tx, text, seen)
	if err == nil {
		err = e.Check(tx, d.Bundle)
	}
	if err != nil {
		return nil, err
	}
	p, err := prepare(e.VMs, d, 0, deletable)
	if err != nil {
		return nil, err
	}
	p.abort()
	return tx.Diff(d), nil
}

// draft returns the validated result of a change, with MAC addresses for new NICs and UUIDs for new VMs.
func draft(tx store.Tx, mode editMode, change store.Change) (*store.Draft, error) {
	d, err := tx.Draft(change)
	if err != nil || mode&keepMACs != 0 {
		return d, err
	}
	last := slices.Clone(tx.Bundle().VMs)
	for i := range last {
		last[i] = *withPresentNetworks(d.Bundle, &last[i])
	}
	if assignIDs(tx, d.Tree, last, d.Bundle.VMs) {
		err = tx.Reparse(d)
	}
	return d, err
}

// assignIDs completes the definitions of a changed ringo.yaml, and reports whether that changed it.
func assignIDs(tx store.Tx, t *settings.Tree, last, next []bundle.VM) bool {
	macs, uuids := network.AssignMACs(t, last, next), assignUUIDs(t, last, next, tx.Level())
	return keepSlots(t, last, next) || macs || uuids
}

func (e *Editor) commit(tx store.Tx, mode editMode, change store.Change) error {
	d, err := draft(tx, mode, change)
	if err != nil {
		return err
	}
	return e.commitDraft(tx, mode, d)
}

// commitVM commits a change that puts or deletes one VM, and has no other effect.
func (e *Editor) commitVM(tx store.Tx, name string, mode editMode, change store.Change) error {
	d, err := draftOneVM(tx, name, mode, change)
	if err != nil {
		return err
	}
	return e.commitDraft(tx, mode, d)
}

// draftOneVM drafts a change that puts or deletes one VM.
func draftOneVM(tx store.Tx, name string, mode editMode, change store.Change) (*store.Draft, error) {
	if d := draftVM(tx, name, mode, change); d != nil {
		return d, nil
	}
	return draft(tx, mode, change)
}

// draftVM drafts a change without parsing the other VMs. It returns nil if the change has a problem or concerns them.
func draftVM(tx store.Tx, name string, mode editMode, change store.Change) *store.Draft {
	only, b := settings.Empty(), tx.Bundle()
	if change(only) != nil {
		return nil
	}
	if text, _ := only.Get("vms", name); text != nil && mode&keepMACs == 0 {
		is, err := b.ParseVM(text)
		if err != nil || is.Name != name {
			return nil
		}
		var was []bundle.VM
		if i := b.VMIndex(name); i >= 0 {
			was = b.VMs[i : i+1]
		}
		if network.SharesMAC(b.VMs, append([]bundle.VM{*is}, was...)) {
			return nil
		}
		assignIDs(tx, only, was, []bundle.VM{*is})
	}
	return tx.DraftVM(name, only)
}

func (e *Editor) commitDraft(tx store.Tx, mode editMode, d *store.Draft) error {
	if err := e.Check(tx, d.Bundle); err != nil {
		return err
	}
	if mode&transferring == 0 {
		if err := e.checkTransfers(tx.Bundle(), d.Bundle); err != nil {
			return err
		}
	}
	p, err := prepare(e.VMs, d, mode, markDeleted)
	if err != nil {
		return err
	}
	for v := range p.changed {
		if i := v.instances.latest(); i.text == nil {
			i.text, _, _ = tx.VMText(v.Name()) // Draft has read the same text
		}
	}
	if v := p.switched; v != nil && !v.IsHA() {
		v.instances.latest().text, _, _ = tx.VMText(v.Name())
	}
	last := tx.Current()
	ids, err := e.identitiesAfter(tx, d, p.deleted(), mode)
	if err != nil {
		p.abort()
		return err
	}
	if err := p.commit(tx, d, ids); err != nil {
		p.abort()
		return InDoubt(fmt.Errorf("the change is not made, since it cannot be kept: %w", err))
	}
	for _, next := range p.changed {
		next.text, _, _ = tx.VMText(next.def.Name)
	}
	e.Extend(last, d)
	if d.OnlyVM == "" {
		e.VMs.followNetworkRenames(d.Bundle)
	}
	p.apply()
	if !addsOneWithoutDevices(last.Bundle, d) {
		e.Applied(tx)
	}
	return nil
}

// addsOneWithoutDevices reports whether a draft only adds a VM that names no disk of the host.
func addsOneWithoutDevices(last *bundle.Bundle, d *store.Draft) bool {
	vms := d.Bundle.VMs
	return d.OnlyVM != "" && len(vms) > len(last.VMs) &&
		!slices.ContainsFunc(vms[len(vms)-1].DisksAndMedia(), func(k bundle.Disk) bool { return k.Device != "" })
}

// checkTransfers refuses a change of a VM whose protection is being changed.
func (e *Editor) checkTransfers(last, next *bundle.Bundle) error {
	for _, t := range e.VMs.env.Config.Store().Transfers() {
		named := func(d bundle.VM) bool { return d.Name == t.VM }
		was, is := slices.IndexFunc(last.VMs, named), slices.IndexFunc(next.VMs, named)
		if (was < 0) != (is < 0) || is >= 0 && !withPresentNetworks(next, &last.VMs[was]).Same(&next.VMs[is]) {
			return e.VMs.checkTransfer(t.VM)
		}
	}
	return nil
}

// created returns the names of the VMs that are in a draft but not in last.
func created(last *bundle.Bundle, d *store.Draft) (names []string) {
	next := d.Bundle
	if name := d.OnlyVM; name != "" {
		if len(next.VMs) > len(last.VMs) {
			return []string{name}
		}
		return nil
	}
	had := map[string]bool{}
	for i := range last.VMs {
		had[last.VMs[i].Name] = true
	}
	for i := range next.VMs {
		if name := next.VMs[i].Name; !had[name] {
			names = append(names, name)
		}
	}
	return names
}

// WithMACs adds MAC addresses to the changed definition of an HA VM, as Define does for a local VM. A definition that
// this node cannot parse is returned as it is.
func (e *Editor) WithMACs(name string, last, next []byte) ([]byte, error) {
	tx := e.VMs.env.Config.Lock()
	defer tx.Unlock()
	_, was, lastErr := tx.ParseVM(name, last)
	_, is, nextErr := tx.ParseVM(name, next)
	if lastErr != nil || nextErr != nil {
		return next, nil
	}
	t := settings.Empty()
	if err := t.Put("vms", name, next); err != nil || !assignIDs(tx, t, []bundle.VM{*was}, []bundle.VM{*is}) {
		return next, err
	}
	return t.Get("vms", name)
}
