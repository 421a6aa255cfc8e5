package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"ringo/api/bundle"
)

func (vms) check(o *operation, config, prior, planned object) error {
	if err := cmp.Or(checkSlots("disks", config, bundle.MaxDisks), checkSlots("nics", config, bundle.MaxNICs)); err != nil || prior == nil {
		return err
	}
	if err := cmp.Or(checkDisks(prior, planned), checkRestart(o, prior, planned)); err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(prior.child("disks"))) {
		if disks := planned.child("disks"); disks != nil && disks[key] == nil {
			o.warn("disk %s is detached; %s keeps its data", key, cmp.Or(backendOf(prior.child("disks").child(key)), "its source"))
		}
	}
	// The definition is as configured, but an apply has ended before the restart, or was not allowed one.
	if pending := prior.texts("pending"); len(pending) > 0 && o.allowRestart && prior.flag("running") && planned.flag("running") {
		planned["pending"] = unknown{}
		o.warn("it is restarted for these pending changes: %s", strings.Join(pending, ", "))
	}
	if err := planPassword(o, config, prior, planned); err != nil {
		return err
	}
	if was, is := prior.child("cloud_init"), planned.child("cloud_init"); was != nil && is != nil && !reflect.DeepEqual(was, is) {
		o.warn("cloud_init changes, so at its next start the guest counts as a new instance, and by default cloud-init replaces its SSH host keys")
	}
	return nil
}

// backendOf returns what is behind a disk; "" if that is unknown.
func backendOf(disk object) string {
	return cmp.Or(disk.text("volume"), disk.text("device"), disk.text("san"))
}

// checkDisks refuses another backend in a disk's slot. After a storage migration the configuration still
// names the old volume, and the guest would go back to outdated data.
func checkDisks(prior, planned object) error {
	for key, disk := range prior.child("disks") {
		if was, is := backendOf(asObject(disk)), backendOf(planned.child("disks").child(key)); was != "" && is != "" && was != is {
			return fmt.Errorf("disk %s is %s, and the configuration has %s. If the disk was moved, correct the configuration; to exchange it, apply its removal first", key, was, is)
		}
	}
	return nil
}

// checkUnplanned refuses to detach a disk that was attached after the plan was made.
func checkUnplanned(prior, actual, wanted object) error {
	for key := range actual.child("disks") {
		if prior.child("disks")[key] == nil && wanted.child("disks")[key] == nil {
			return fmt.Errorf("disk %s was attached after the plan was made; plan again", key)
		}
	}
	return nil
}

// needsStop reports whether a change is one that only a stopped VM takes: the rename of a VM without an ID.
func needsStop(actual, wanted object) bool {
	return actual.text("id") == "" && wanted.text("name") != "" && wanted["name"] != actual["name"]
}

func checkRestart(o *operation, actual, wanted object) error {
	if needsStop(actual, wanted) && actual.flag("running") && wanted.flag("running") && !o.allowRestart {
		return errors.New("a change of name needs the VM to be off; set running = false, or the provider's allow_restart")
	}
	return nil
}

// planPassword shows a change of the write-only password as one of password_id.
func planPassword(o *operation, config, prior, planned object) error {
	c := planned.child("cloud_init")
	if c == nil || prior["cloud_init"] == nil {
		return nil
	}
	password := config.child("cloud_init")["password_wo"]
	if password == (unknown{}) {
		c["password_id"] = unknown{}
		return nil
	}
	plain, _ := password.(string)
	if plain == "" {
		c["password_id"] = ""
		return nil
	}
	return withVM(o, prior, func(v *placedVM) error {
		if !hasPassword(v.Latest(), plain) {
			c["password_id"] = unknown{}
		}
		return nil
	})
}
