package bundle

import (
	"fmt"
	"slices"
	"strconv"

	"ringo/internal/lazyregexp"
)

// maxNICNumber is the highest index of an on-board NIC that every version of systemd accepts.
const maxNICNumber = 1<<14 - 1

var (
	nicName     = lazyregexp.New(`^en([so])([1-9][0-9]{0,4})$`)
	nicPathName = lazyregexp.New(`^enp([1-7])s([12]?[0-9]|3[01])$`)
)

// NICLabel is what systemd makes a NIC's name of.
type NICLabel struct {
	SlotNumber   int // of ensN
	OnBoardIndex int // of enoN
	Bus, Device  int // of enpBsD
}

// ParseNICName returns the zero NICLabel for a text that the key name does not take.
func ParseNICName(name string) (label NICLabel) {
	if m := nicPathName.FindStringSubmatch(name); m != nil {
		label.Bus, _ = strconv.Atoi(m[1])
		label.Device, _ = strconv.Atoi(m[2])
		return label
	}
	m := nicName.FindStringSubmatch(name)
	if m == nil {
		return label
	}
	switch number, _ := strconv.Atoi(m[2]); {
	case number > maxNICNumber:
	case m[1] == "o":
		label.OnBoardIndex = number
	default:
		label.SlotNumber = number
	}
	return label
}

func (f field) nicName() string {
	what := fmt.Sprintf("ens or eno with a number from 1 to %d, such as ens192, or a name from enp1s0 to enp7s31", maxNICNumber)
	s, ok := f.scalar(what)
	if ok && ParseNICName(s) == (NICLabel{}) {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
		return ""
	}
	return s
}

// namesOfNIC returns the names that NIC i may have in the guest. One without the key is named after its slot. systemd 257 and
// later also name one behind a bridge after its slot.
func (v *VM) namesOfNIC(i int) []string {
	name := v.NICs[i].Name
	switch label := ParseNICName(name); {
	case name == "":
		return []string{fmt.Sprint("ens", v.NICSlot(i))}
	case label.Bus != 0 && label.Device != 0:
		return []string{name, fmt.Sprint("ens", label.Device)}
	}
	return []string{name}
}

// reserveSlotsOfBridgedNICs gives a NIC such as enp6s18 the slot 18 of bus 0, if that is free. Another NIC there would take
// the name ens18 from it.
func (v *VM) reserveSlotsOfBridgedNICs() {
	for i := range v.NICs {
		n := &v.NICs[i]
		slot := ParseNICName(n.Name).Device
		isTaken := slices.ContainsFunc(v.NICs, func(other NIC) bool { return other.Slot == slot })
		if n.Slot == 0 && slot >= FirstNICSlot && slot < FirstNICSlot+MaxNICs && !isTaken {
			n.Slot = slot
		}
	}
}

// checkNICNames finds NICs that cannot have their names. The slots are resolved.
func (v *VM) checkNICNames(complain func(key string, err error, format string, args ...any)) {
	for i, n := range v.NICs {
		key := fmt.Sprintf("nics[%d]", i)
		if ParseNICName(n.Name).Bus != 0 && v.Firmware == "" {
			complain(key, ErrValue, "the name %s needs firmware: uefi or bios", n.Name)
		}
		isInItsSlot := func(other NIC) bool { return ParseNICName(other.Name).Device == v.NICSlot(i) }
		if j := slices.IndexFunc(v.NICs, isInItsSlot); j >= 0 && n.Name != "" && ParseNICName(n.Name).Bus == 0 {
			complain(key, ErrDuplicate, "its slot %d would change the name of nics[%d]; give it another", v.NICSlot(i), j)
		}
		for j, other := range v.NICs[:i] {
			if n.Name == "" && other.Name == "" {
				continue
			}
			shared := slices.DeleteFunc(v.namesOfNIC(i), func(name string) bool { return !slices.Contains(v.namesOfNIC(j), name) })
			if len(shared) > 0 {
				complain(key, ErrDuplicate, "it and nics[%d] would both be named %s", j, shared[0])
			}
		}
	}
}

// CanPlaceNICs reports whether a VM with firmware can have NICs with these slots and names.
func CanPlaceNICs(nics []NIC) bool {
	can := len(nics) <= MaxNICs
	for _, n := range nics {
		can = can && (n.Name == "" || ParseNICName(n.Name) != NICLabel{})
		can = can && (n.Slot == 0 || n.Slot >= FirstNICSlot && n.Slot < FirstNICSlot+MaxNICs)
	}
	if !can {
		return false
	}
	v := VM{Firmware: FirmwareBIOS, NICs: slices.Clone(nics)}
	complain := func(string, error, string, ...any) { can = false }
	v.checkHotplug(complain)
	v.resolveSlots()
	v.checkNICNames(complain)
	return can
}
