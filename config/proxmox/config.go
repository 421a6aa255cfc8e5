package proxmox

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"ringo/config/vmimport"
	"ringo/internal/lazyregexp"
	"ringo/internal/limits"
)

// VM is the current configuration in a file such as
// /etc/pve/qemu-server/100.conf, without snapshots and pending changes.
type VM struct {
	vmimport.Findings
	settings     map[string]string
	description  string
	vcpus, cores int
	memory       uint64
}

// Parse reads a configuration in UTF-8.
func Parse(text []byte) (*VM, error) {
	vm, number, present := &VM{settings: map[string]string{}}, 0, true
	var description strings.Builder
	for line := range strings.Lines(string(text)) {
		number++
		if number > limits.VMXLines {
			return nil, fmt.Errorf("it has more than %d lines", limits.VMXLines)
		}
		line = strings.TrimSpace(line)
		key, value, ok := strings.Cut(line, ":")
		switch {
		case strings.HasPrefix(line, "["):
			present = false
			vm.noteSection(strings.Trim(line, "[]"))
		case !present || line == "" || strings.HasPrefix(line, "#qmdump#"):
		case line[0] == '#':
			fmt.Fprintln(&description, unescape(line[1:]))
		case !ok: // do not quote the line, which may contain a secret
			return nil, fmt.Errorf("line %d is not of the form KEY: VALUE", number)
		default:
			vm.settings[key] = strings.TrimSpace(value)
		}
	}
	vm.description = strings.TrimSpace(description.String())
	return vm, vm.readSize()
}

func (vm *VM) noteSection(name string) {
	switch {
	case name == "PENDING":
		vm.Note("the pending changes of the configuration are left out")
	case !strings.HasPrefix(name, "special:"):
		vm.Note("the snapshot %.80q is left out; the VM has its present state", name)
	}
}

func (vm *VM) readSize() error {
	s := vm.settings
	if s["rootfs"] != "" {
		return errors.New("it describes a container, and only VMs can be imported")
	}
	if s["memory"] == "" && s["smbios1"] == "" && s["boot"] == "" && s["ostype"] == "" {
		return errors.New("it is no configuration of a VM of Proxmox VE")
	}
	number := func(key, text string) (int, error) {
		n, err := strconv.ParseUint(text, 10, 31)
		if err != nil || n == 0 {
			return 0, fmt.Errorf("%s: found %.40q, expected a number above 0", key, text)
		}
		return int(n), nil
	}
	memory, errMemory := number("memory", cmp.Or(vm.options("memory", "current")["current"], "512"))
	cores, errCores := number("cores", cmp.Or(s["cores"], "1"))
	sockets, errSockets := number("sockets", cmp.Or(s["sockets"], "1"))
	vm.cores = cores
	vm.vcpus, vm.memory = cores*sockets, uint64(memory)<<20
	if online, err := number("vcpus", s["vcpus"]); err == nil {
		vm.vcpus = online
	}
	return cmp.Or(errMemory, errCores, errSockets)
}

// options splits the value of key, such as nas:100/vm-100-disk-0.raw,size=8G, into a map. The part that has no
// name is stored under the name first.
func (vm *VM) options(key, first string) map[string]string {
	all := map[string]string{}
	for i, part := range strings.SplitN(vm.settings[key], ",", 100) {
		if name, value, ok := strings.Cut(part, "="); ok {
			all[name] = value
		} else if i == 0 || all[first] == "" {
			all[first] = part
		}
	}
	return all
}

var numbered = lazyregexp.New(`^([a-z]+)(\d{1,3})$`)

// devices returns the keys of all devices of the given kinds, such as scsi0 for scsi. They are sorted by the order
// of kinds, and then by number.
func (vm *VM) devices(kinds ...string) []string {
	rank := map[string]int{}
	for key := range vm.settings {
		if m := numbered.FindStringSubmatch(key); m != nil && slices.Contains(kinds, m[1]) {
			n, _ := strconv.Atoi(m[2])
			rank[key] = 1000*slices.Index(kinds, m[1]) + n
		}
	}
	return slices.SortedFunc(maps.Keys(rank), func(a, b string) int { return cmp.Or(rank[a]-rank[b], strings.Compare(a, b)) })
}

func isOn(value string) bool { return slices.Contains([]string{"1", "on", "yes", "true"}, value) }
