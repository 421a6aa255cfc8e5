package bundle

import (
	"fmt"
	"slices"
	"strconv"

	"ringo/internal/lazyregexp"
)

// maxNICNumber is the highest index of an on-board NIC that every version of systemd accepts.
const maxNICNumber = 1<<14 - 1

var nicName = lazyregexp.New(`^en([so])([1-9][0-9]{0,4})$`)

// ParseNICName returns the number in a NIC's name. It is the index of an on-board NIC, or else the number of a slot. It is 0
// for a text that is no such name.
func ParseNICName(name string) (number int, onBoard bool) {
	m := nicName.FindStringSubmatch(name)
	if m == nil {
		return 0, false
	}
	if number, _ = strconv.Atoi(m[2]); number > maxNICNumber {
		return 0, false
	}
	return number, m[1] == "o"
}

func (f field) nicName() string {
	what := fmt.Sprintf("ens or eno with a number from 1 to %d, such as ens192", maxNICNumber)
	s, ok := f.scalar(what)
	if number, _ := ParseNICName(s); ok && number == 0 {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
		return ""
	}
	return s
}

// checkNICNames finds NICs that would have the same name in the guest. One without the key is named after its slot. The
// slots are resolved.
func (v *VM) checkNICNames(complain func(key string, err error, format string, args ...any)) {
	var names []string
	for i, n := range v.NICs {
		name := n.Name
		if name == "" {
			name = fmt.Sprint("ens", v.NICSlot(i))
		}
		if j := slices.Index(names, name); j >= 0 && n.Name+v.NICs[j].Name != "" {
			complain(fmt.Sprintf("nics[%d]", i), ErrDuplicate, "it and nics[%d] would both be named %s", j, name)
		}
		names = append(names, name)
	}
}
