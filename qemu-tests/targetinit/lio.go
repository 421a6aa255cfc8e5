//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"path"
	"strconv"
	"strings"

	"ringo/qemu-tests/modules"
)

const (
	fabricDir = "/sys/kernel/config/target/iscsi"
	hbaDir    = "/sys/kernel/config/target/core/fileio_0"
	deviceDir = hbaDir + "/disk"
	serial    = "11223344"

	metadataDir  = "/var/target/pr"
	metadataFile = metadataDir + "/aptpl_" + serial
)

// layout is what a target serves, and to whom.
type layout struct {
	name, lun, bytes string
	initiators       []string
}

// lio is LIO's configuration in configfs.
type lio struct {
	layout
	tree
	up [portals]bool
}

func aluaDir(portal int) string { return fmt.Sprintf("%s/alua/group%d", deviceDir, portal+1) }

func (t *lio) groupDir(portal int) string {
	return fmt.Sprintf("%s/%s/tpgt_%d", fabricDir, t.name, portal+1)
}

func (*lio) modules() []string { return append(modules.Names(), modules.LIO()...) }

func (*lio) start() error {
	return errors.Join(startStorage(), os.MkdirAll(metadataDir, 0o755), os.Mkdir(fabricDir, 0o755))
}

func (t *lio) command(words []string) error {
	switch {
	case len(words) > 4 && words[0] == "create":
		return t.create(layout{name: words[1], lun: words[2], bytes: words[3], initiators: words[4:]})
	case is(words, "restart", 0), is(words, "forget", 0):
		return t.restart(words[0] == "restart")
	case is(words, "state", 2), is(words, "down", 1), is(words, "up", 1):
		portal, err := parsePortal(words[1])
		if err != nil {
			return err
		}
		if words[0] == "state" {
			return set(aluaDir(portal), "alua_access_state", words[2])
		}
		return t.setPortal(portal, words[0] == "up")
	}
	return fmt.Errorf("unknown command %q", words)
}

// create replaces the target by one with an empty LUN and no reservations.
func (t *lio) create(l layout) error {
	if err := errors.Join(t.remove(), os.RemoveAll(backingFile), os.RemoveAll(metadataFile)); err != nil {
		return err
	}
	t.layout = l
	return t.build()
}

// restart rebuilds the target. The LUN's data stays.
func (t *lio) restart(withMetadata bool) error {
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
func (t *lio) remove() error {
	var errs []error
	for portal := range portals {
		errs = append(errs, t.setPortal(portal, false))
	}
	return errors.Join(append(errs, t.tree.remove())...)
}

// build configures the device and the portal groups, and only then opens the portals.
func (t *lio) build() error {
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
func (t *lio) buildGroup(portal int) {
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
func (t *lio) setPortal(portal int, up bool) error {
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
