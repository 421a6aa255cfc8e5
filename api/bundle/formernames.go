package bundle

import "slices"

// MaxFormerNames is the most entries of a network's former-names.
const MaxFormerNames = 16

// IsCalled reports whether a name is the network's present name, or a former one.
func (n *Network) IsCalled(name string) bool {
	return n.Name == name || slices.Contains(n.FormerNames, name)
}

// FirstName returns the name with which the network was made. What is derived from it, such as the node's MAC
// address there, survives a rename.
func (n *Network) FirstName() string {
	if len(n.FormerNames) == 0 {
		return n.Name
	}
	return n.FormerNames[len(n.FormerNames)-1]
}

// PresentNetworkName returns the name that a network has now. It returns any name that is no former one as it is.
func (b *Bundle) PresentNetworkName(name string) string {
	for i := range b.Networks {
		if slices.Contains(b.Networks[i].FormerNames, name) {
			return b.Networks[i].Name
		}
	}
	return name
}

// followRenames gives a VM's NICs the present names of their networks. So a definition that was stored before a
// rename means the same network afterwards, wherever it was kept.
func (b *Bundle) followRenames(v *VM) {
	for i := range v.NICs {
		if name := b.PresentNetworkName(v.NICs[i].Network); name != v.NICs[i].Network {
			v.NICs[i].Network = name
		}
	}
}

// checkFormerNames refuses a former name that would mean two networks.
func (f field) checkFormerNames(b *Bundle, n Network, lines map[string]int) {
	f.d.later = append(f.d.later, func() {
		for i, name := range n.FormerNames {
			if slices.Contains(n.FormerNames[:i], name) {
				f.badKey(lines, "former-names", "the network has the name %s twice", quote(name))
			}
			for _, other := range b.Networks {
				if other.Name != n.Name && other.IsCalled(name) {
					const text = "%s is a former name of the network %s, by which older snapshots and backups find it; " +
						"choose another name, or remove it from former-names of %s"
					f.badKey(lines, "former-names", text, quote(name), n.Name, n.Name)
				}
			}
		}
	})
}
