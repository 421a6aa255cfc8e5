package ovf

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ringo/config/vmimport"
	"ringo/internal/lazyregexp"
	"ringo/internal/limits"
)

// longestName bounds the class and the instance of a ProductSection together.
const longestName = 512

// property is the default value of an OVF property.
type property struct {
	position int // the VM's own properties come first, then the enclosing collections'
	value    string
}

// indexProperties lists each property that has a value under its key, and under its full name.
func (r *systemReader) indexProperties() {
	r.properties = map[string][]property{}
	position := 0
	for _, section := range r.vm.Products {
		for _, p := range section.Properties {
			p.Value = r.defaultOf(&p)
			position++
			if p.Value == "" {
				continue
			}
			names := []string{p.Key}
			if len(section.Class)+len(section.Instance) <= longestName { // they are copied for each property
				names = append(names, section.fullKey(p.Key))
			}
			for _, name := range slices.Compact(names) {
				r.properties[name] = append(r.properties[name], property{position, p.Value})
			}
		}
	}
}

func (s *product) fullKey(key string) string {
	return strings.Trim(s.Class+"."+key+"."+s.Instance, ".")
}

// defaultOf returns a property's value in the default configuration.
func (r *systemReader) defaultOf(p *propertyElement) string {
	for _, v := range slices.Backward(p.Values) {
		if r.isChosen(v.Configurations) {
			return v.Value
		}
	}
	return p.Value
}

var (
	lengthQualifier = lazyregexp.New(`(Min|Max)Len\(\s*(\d+)\s*\)`)
	valueMap        = lazyregexp.New(`ValueMap\s*\{(.*)\}`)
	mappedValue     = lazyregexp.New(`"([^"]*)"|([^",\s]+)`)
)

// readProperties lists the properties that the guest receives. A property of the VM hides a collection's property
// with the same key.
func (r *systemReader) readProperties() error {
	seen := map[string]bool{}
	for _, section := range r.vm.Products {
		for _, e := range section.Properties {
			if len(section.Class)+len(section.Instance) > longestName {
				r.note("the properties of the class %.40q are left out, since its name has more than %d bytes", section.Class, longestName)
				break
			}
			key := section.fullKey(e.Key)
			if e.Key == "" || seen[key] {
				continue
			}
			seen[key] = true
			if len(seen) > limits.OVFProperties {
				return fmt.Errorf("it has more than %d properties", limits.OVFProperties)
			}
			p := vmimport.Property{
				Key: key, Label: strings.TrimSpace(e.Label), Description: strings.TrimSpace(e.Description), Type: fold(e.Type), Value: r.defaultOf(&e),
				Configurable: e.Configurable.isTrue(), Password: e.Password.isTrue() || fold(e.Type) == "password",
			}
			if p.Value == "${"+key+"}" { // refers to the collection's property of the same name
				p.Value = r.expand(p.Value)
			}
			qualify(&p, e.Qualifiers)
			applies := e.Configurations == "" || r.isChosen(e.Configurations)
			p.Required = applies && p.Type != "boolean" && (e.Required.isTrue() || p.MinLen > 0 || len(p.Choices) > 0 && !slices.Contains(p.Choices, ""))
			r.Properties = append(r.Properties, p)
		}
	}
	return nil
}

// qualify applies the qualifiers MinLen, MaxLen and ValueMap.
func qualify(p *vmimport.Property, qualifiers string) {
	for _, m := range lengthQualifier.FindAllStringSubmatch(qualifiers, 2) {
		if m[1] == "Min" {
			p.MinLen = number(m[2], 0)
		} else {
			p.MaxLen = number(m[2], 0)
		}
	}
	if m := valueMap.FindStringSubmatch(qualifiers); m != nil {
		for _, v := range mappedValue.FindAllStringSubmatch(m[1], -1) {
			p.Choices = append(p.Choices, v[1]+v[2])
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
