package ovf

import (
	"cmp"
	"slices"
	"strings"

	"ringo/internal/limits"
)

// property is the default value of an OVF property.
type property struct {
	position int // among those of the VM, and then of the collections around it
	value    string
}

// indexProperties lists each property that has a value under its key, and under its full name.
func (r *systemReader) indexProperties() {
	const longestName = 512
	r.properties = map[string][]property{}
	position := 0
	for _, section := range r.vm.Products {
		for _, p := range section.Properties {
			for _, v := range p.Values {
				if r.isChosen(v.Configurations) {
					p.Value = v.Value
				}
			}
			if position++; p.Value == "" {
				continue
			}
			names := []string{p.Key}
			if len(section.Class)+len(section.Instance) <= longestName { // they are copied for each property
				names = append(names, strings.Trim(section.Class+"."+p.Key+"."+section.Instance, "."))
			}
			for _, name := range slices.Compact(names) {
				r.properties[name] = append(r.properties[name], property{position, p.Value})
			}
		}
	}
}

// expand replaces a reference to a property, such as ${size}, by the property's default value. That
// may refer to a later property, such as one of the collection.
func (r *systemReader) expand(text string) string {
	after := 0
	for range limits.OVFDepth {
		name, opens := strings.CutPrefix(strings.TrimSpace(text), "${")
		name, closes := strings.CutSuffix(name, "}")
		named := r.properties[name]
		i, _ := slices.BinarySearchFunc(named, after+1, func(p property, position int) int { return cmp.Compare(p.position, position) })
		if !opens || !closes || i == len(named) {
			break
		}
		text, after = named[i].value, named[i].position
	}
	return text
}
