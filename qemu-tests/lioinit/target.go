//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
)

const (
	portals = 2

	fabricDir   = "/sys/kernel/config/target/iscsi"
	hbaDir      = "/sys/kernel/config/target/core/fileio_0"
	deviceDir   = hbaDir + "/disk"
	backingFile = "/tmp/disk"
	serial      = "11223344"

	metadataDir  = "/var/target/pr"
	metadataFile = metadataDir + "/aptpl_" + serial
)

// layout is what a target serves, and to whom.
type layout struct {
	name, lun, bytes string
	initiators       []string
}

// target is LIO's configuration in configfs.
type target struct {
	layout
	made []string // folders and links, in the order of their creation
	up   [portals]bool
	err  error // the first error of build
}

func aluaDir(portal int) string { return fmt.Sprintf("%s/alua/group%d", deviceDir, portal+1) }

func (t *target) groupDir(portal int) string {
	return fmt.Sprintf("%s/%s/tpgt_%d", fabricDir, t.name, portal+1)
}

// create replaces the target by one with an empty LUN and no reservations.
func (t *target) create(l layout) error {
	if err := errors.Join(t.remove(), os.RemoveAll(backingFile), os.RemoveAll(metadataFile)); err != nil {
		return err
	}
	t.layout = l
	return t.build()
}

// restart rebuilds the target. The LUN's data stays.
func (t *target) restart(withMetadata bool) error {
	err := t.remove()
	if err == nil && !withMetadata {
		err = os.RemoveAll(metadataFile)
	}
	if err != nil {
		return err
	}
	return t.build()
}

// remove ends all sessions and takes the configuration apart.
func (t *target) remove() error {
	var errs []error
	for portal := range portals {
		errs = append(errs, t.setPortal(portal, false))
	}
	for _, name := range slices.Backward(t.made) {
		errs = append(errs, os.Remove(name))
	}
	t.made = nil
	return errors.Join(errs...)
}

// build configures the device and the portal groups, and only then opens the portals.
func (t *target) build() error {
	t.err = nil
	t.mkdir(hbaDir)
	t.mkdir(deviceDir, "control", "fd_dev_name="+backingFile+",fd_buffered_io=1,fd_dev_size="+t.bytes,
		"wwn/vpd_unit_serial", serial, "enable", "1", "attrib/emulate_tpu", "1", "attrib/emulate_tpws", "1")
	t.do(restoreReservations)
	t.mkdir(fabricDir + "/" + t.name)
	for portal := range portals {
		t.buildGroup(portal)
	}
	for portal := range portals {
		t.do(func() error { return t.setPortal(portal, true) })
	}
	return t.err
}

// buildGroup exports the device by a portal group. Each initiator has an ACL, since LIO
// restores a registration only when the LUN is mapped into one.
func (t *target) buildGroup(portal int) {
	const implicit = "1"
	group, alua := t.groupDir(portal), aluaDir(portal)
	lun := group + "/lun/lun_" + t.lun
	t.mkdir(alua, "tg_pt_gp_id", strconv.Itoa(portal+1), "alua_access_type", implicit, "alua_access_state", "0", "nonop_delay_msecs", "0")
	t.mkdir(group, "attrib/authentication", "0")
	t.mkdir(lun)
	t.link(deviceDir, lun)
	t.do(func() error { return set(lun, "alua_tg_pt_gp", path.Base(alua)) })
	for _, initiator := range t.initiators {
		acl := group + "/acls/" + initiator
		// Without pings LIO keeps a session however slow the host is.
		t.mkdir(acl, "attrib/nopin_timeout", "0", "attrib/dataout_timeout", "60")
		t.mkdir(acl + "/lun_" + t.lun)
		t.link(lun, acl+"/lun_"+t.lun)
	}
}

// setPortal opens a portal, or closes it and ends its sessions.
func (t *target) setPortal(portal int, up bool) error {
	if t.up[portal] == up {
		return nil
	}
	t.up[portal] = up
	group := t.groupDir(portal)
	listener := fmt.Sprintf("%s/np/0.0.0.0:%d", group, 3260+portal)
	if up {
		return errors.Join(set(group, "enable", "1"), os.Mkdir(listener, 0o755))
	}
	return errors.Join(os.Remove(listener), set(group, "enable", "0"))
}

// restoreReservations gives LIO back the registrations that it has saved for APTPL. The
// kernel writes that file, and leaves it to user space to read it.
func restoreReservations() error {
	text, err := os.ReadFile(metadataFile)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	var fields []string
	for line := range strings.Lines(string(text)) {
		switch {
		case strings.HasPrefix(line, "PR_REG_START"):
			fields = nil
		case strings.HasPrefix(line, "PR_REG_END"):
			err = errors.Join(err, set(deviceDir, "pr/res_aptpl_metadata", strings.Join(fields, ",")))
		default:
			fields = append(fields, strings.TrimSpace(line))
		}
	}
	return err
}

// do runs a step of build, unless one has failed.
func (t *target) do(step func() error) {
	if t.err == nil {
		t.err = step()
	}
}

// mkdir makes an object and sets its attributes, given as pairs of name and value.
func (t *target) mkdir(dir string, attributes ...string) {
	t.do(func() error { return t.record(dir, os.Mkdir(dir, 0o755)) })
	for pair := range slices.Chunk(attributes, 2) {
		t.do(func() error { return set(dir, pair[0], pair[1]) })
	}
}

// link maps an object into a folder.
func (t *target) link(object, dir string) {
	name := dir + "/link"
	t.do(func() error { return t.record(name, os.Symlink(object, name)) })
}

// record notes a name for remove, if it was made.
func (t *target) record(name string, err error) error {
	if err == nil {
		t.made = append(t.made, name)
	}
	return err
}

func set(dir, attribute, value string) error {
	return os.WriteFile(dir+"/"+attribute, []byte(value), 0o644)
}
