package main

import (
	"cmp"
	"errors"
	"maps"
	"net/http"
	"reflect"
	"strings"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/config/settings"
)

// newMachine is the machine version of a new VM.
const newMachine = "ringo-4"

type vms struct{}

func (vms) read(o *operation, state object) (object, error) {
	v, err := findVM(o, state)
	if v == nil || err != nil {
		return nil, err
	}
	return vmObject(o, v)
}

// vmObject describes a VM by its latest definition, so that a pending change is not planned again.
func vmObject(o *operation, v *placedVM) (object, error) {
	actual := definedObject(v.Latest())
	actual["id"] = v.ID
	actual["node"] = v.node
	actual["running"] = v.on()
	actual["addresses"] = listOf(v.Addresses)
	actual["pending"] = listOf(pendingKeys(v))
	if v.Protected {
		p, err := o.on(v.node).VMs().Protection(o.ctx, v.Name)
		if err != nil {
			return nil, err
		}
		actual["ha"] = fromAPI(haFields, struct {
			v1.Protect
			FaultTolerant bool   `json:"fault-tolerant,omitempty"`
			SecondarySite string `json:"secondary-site,omitempty"`
		}{p, v.Latest().FaultTolerant, v.Latest().SecondarySite})
	}
	return actual, nil
}

func pendingKeys(v *placedVM) (keys []string) {
	for _, p := range v.Pending {
		keys = append(keys, p.Key)
	}
	return keys
}

// definitionFor returns the text of a new VM, without its password.
func definitionFor(config object) (string, error) {
	config = maps.Clone(config)
	defaults := object{"machine": newMachine, "agent": true, "autostart": config["running"] != false}
	if config.text("kernel") == "" {
		defaults["firmware"] = "uefi"
	}
	for name, v := range defaults {
		if config[name] == nil {
			config[name] = v
		}
	}
	edits := []settings.Edit{{Op: settings.OpSet, Key: "name", Value: config.text("name")}}
	for _, e := range patchFor(config, nil, &v1.Definition{}).Edits {
		edits = append(edits, settings.Edit(e))
	}
	text, err := settings.ApplyEdits([]byte("name: new\n"), edits)
	return string(text), err
}

func (b vms) create(o *operation, config object) (object, error) {
	text, err := definitionFor(config)
	if err != nil {
		return nil, err
	}
	state := object{"name": config["name"], "node": cmp.Or(config.text("node"), o.self())}
	api := o.on(state.text("node")).VMs()
	if _, err := api.Define(o.ctx, v1.NewDefinition{Text: text}); err != nil {
		return nil, err
	}
	v, err := api.Get(o.ctx, config.text("name"))
	if err != nil {
		return state, err
	}
	state["id"], state["uuid"] = v.ID, v.Definition.UUID
	return b.update(o, config, state)
}

func (vms) update(o *operation, config, prior object) (object, error) {
	state := maps.Clone(prior)
	var actual, wanted object
	err := withVM(o, state, func(v *placedVM) (err error) {
		if actual, err = vmObject(o, v); err != nil {
			return err
		}
		state["name"], wanted = v.Name, plan(vmFields, config, actual)
		if err := cmp.Or(checkDisks(actual, wanted), checkUnplanned(prior, actual, wanted), checkRestart(o, actual, wanted)); err != nil {
			return err
		}
		// First, so that a definition that the node refuses costs no downtime.
		p := patchFor(config, actual, v.Latest())
		if v.Latest().FaultTolerant && !wanted.child("ha").flag("fault_tolerant") {
			p.Edits = append(p.Edits, client.FaultToleranceEdits(false, "")...)
		}
		if len(p.Edits) > 0 {
			_, err = o.on(v.node).VMs().Patch(o.ctx, v.Name, v.Version, p)
		}
		return err
	})
	if err == nil {
		err = withVM(o, state, func(v *placedVM) error {
			if pending := pendingKeys(v); !wanted.flag("running") || needsStop(actual, wanted) || len(pending) > 0 && o.allowRestart {
				return stopVM(o, state)
			} else if len(pending) > 0 {
				o.warn("these changes apply when it is next stopped and started: %s", strings.Join(pending, ", "))
			}
			return nil
		})
	}
	if err != nil {
		return state, err
	}
	if err = renameVM(o, state, wanted.text("name")); err == nil {
		err = protectVM(o, state, actual.child("ha"), wanted.child("ha"))
		// Releases up to 0.3 turn HA on and off only for a stopped VM.
		if switches := (wanted["ha"] == nil) != (actual["ha"] == nil); switches && o.allowRestart && hasStatus(err, http.StatusConflict) {
			if err = stopVM(o, state); err == nil {
				err = protectVM(o, state, actual.child("ha"), wanted.child("ha"))
			}
		}
	}
	if err == nil {
		err = setFaultTolerance(o, state, wanted.child("ha"))
	}
	if wanted.flag("running") && (err == nil || actual.flag("running")) {
		err = errors.Join(err, startVM(o, state))
	}
	if err == nil && wanted.flag("running") {
		err = awaitAddress(o, state, time.Duration(config.number("wait_for_address"))*time.Second)
	}
	return state, err
}

// renameVM also changes the state by which the VM is found.
func renameVM(o *operation, state object, name string) error {
	if name == state.text("name") {
		return nil
	}
	return withVM(o, state, func(v *placedVM) error {
		task, err := o.on(v.node).VMs().Rename(o.ctx, v.Name, v.Version, name)
		if err == nil {
			err = o.on(v.node).Wait(o.ctx, task.ID, nil)
		}
		if err == nil {
			state["name"] = name
		}
		return err
	})
}

// setFaultTolerance sets the VM's keys for fault tolerance. It must run after
// protectVM, because only an HA VM accepts them.
func setFaultTolerance(o *operation, state, ha object) error {
	on, site := ha.flag("fault_tolerant"), ha.text("secondary_site")
	if !on && site == "" {
		return nil
	}
	return withVM(o, state, func(v *placedVM) error {
		if d := v.Latest(); d.FaultTolerant == on && d.SecondarySite == site {
			return nil
		}
		return o.on(v.node).VMs().SetFaultTolerance(o.ctx, v.Name, v.Version, on, site)
	})
}

// protectVM changes the HA settings. nil stands for a local VM.
func protectVM(o *operation, state, actual, wanted object) error {
	if reflect.DeepEqual(actual, wanted) {
		return nil
	}
	return withVM(o, state, func(v *placedVM) error {
		api := o.on(v.node).VMs()
		switch {
		case wanted == nil:
			return api.Unprotect(o.ctx, v.Name, v.Version)
		case actual == nil:
			return api.Protect(o.ctx, v.Name, v.Version, protectionOf(wanted))
		default:
			return api.SetProtection(o.ctx, v.Name, protectionOf(wanted))
		}
	})
}

// awaitAddress only warns of a guest that stays silent: an error would mark a new VM for replacement.
func awaitAddress(o *operation, state object, limit time.Duration) error {
	if limit <= 0 {
		return nil
	}
	ok, err := awaitVM(o, state, limit, func(v *placedVM) bool { return len(v.Addresses) > 0 })
	if err == nil && !ok {
		o.warn("the guest agent has reported no address within %v", limit)
	}
	return err
}

func (vms) delete(o *operation, state object) error {
	v, err := findVM(o, state)
	if v == nil || err != nil {
		return err
	}
	// The node would refuse too, but only after the VM has been stopped.
	if v.Latest().DeleteProtection {
		return errors.New("it has delete protection; apply delete_protection = false first")
	}
	if tpm := v.Latest().TPM; tpm != nil && *tpm && !state.flag("discard_tpm") {
		return errors.New("its TPM would be discarded for good, with the keys of disks that are bound to it; apply discard_tpm = true first. If its creation has failed, tofu untaint keeps it")
	}
	if err := stopVM(o, state); err != nil {
		return err
	}
	return withVM(o, state, func(v *placedVM) error {
		api := o.on(v.node).VMs()
		if state.flag("discard_tpm") {
			return api.DeleteWithTPM(o.ctx, v.Name, client.Any)
		}
		return api.Delete(o.ctx, v.Name, client.Any)
	})
}
