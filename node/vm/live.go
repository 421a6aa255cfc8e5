package vm

import (
	"reflect"
	"strings"
	"sync"

	"ringo/api/bundle"
	"ringo/config/settings"
	"ringo/node/log"
)

// nodeKeys are the keys of a definition that concern only the node, so they apply to a powered-on VM
// immediately. Each names the field of bundle.VM with the same letters.
var nodeKeys = sync.OnceValue(func() []string {
	return bundle.SettingPaths(func(s bundle.Setting) bool { return s.Live })
})

// applyNodeKeys applies the nodeKeys of the next definition to a powered-on VM. If nothing else
// differs, no change stays pending. The caller holds op and the config store's lock.
func (v *VM) applyNodeKeys() {
	last, next := v.instances.current.Load(), v.instances.next.Load()
	if next == nil || !IsOn(last.machine.State()) {
		return
	}
	v.manager.env.Networks.SetGroups(next.def)
	now := *last
	now.def = new(*last.def) // with the same Disks, by whose addresses RAM disks are found
	for _, key := range nodeKeys() {
		fieldOf(now.def, key).Set(fieldOf(next.def, key))
	}
	if !now.def.Same(last.def) {
		var err error
		if now.text, err = settings.CopyKeys(last.text, next.text, nodeKeys()...); err != nil {
			v.log.Logf(log.LevelWarn, "VM %s: gets its new definition at the next start: %v", v.Name(), err)
			return
		}
	}
	v.instances.amend(&now)
}

func fieldOf(d *bundle.VM, key string) reflect.Value {
	letters := strings.ReplaceAll(key, "-", "")
	return reflect.ValueOf(d).Elem().FieldByNameFunc(func(name string) bool { return strings.EqualFold(name, letters) })
}
