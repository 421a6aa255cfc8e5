package vmimport

import (
	"cmp"
	"slices"

	v1 "ringo/api/v1"
)

// Describe returns the summary of the system that clients show.
func (s *System) Describe() v1.AppliancePlan {
	p := v1.AppliancePlan{
		Name: NameFrom(s.Name, MaxName), Annotation: s.Annotation, VCPUs: s.VCPUs, Memory: s.Memory, OS: string(s.OS),
		Firmware: string(s.Firmware), SecureBoot: s.SecureBoot, TPM: s.TPM, Networks: s.Networks(),
	}
	for _, d := range slices.Concat(s.Disks, s.Detached) {
		p.Disks = append(p.Disks, cmp.Or(d.Size, d.Capacity, d.File.Size()))
	}
	for _, n := range s.NICs {
		if n.Isolated && !slices.Contains(p.Isolated, n.Network) {
			p.Isolated = append(p.Isolated, n.Network)
		}
	}
	for _, x := range s.Properties {
		if x.Configurable {
			p.Properties = append(p.Properties, v1.ApplianceProperty{
				Key: x.Key, Label: x.Label, Description: x.Description, Type: x.Type, Default: x.Value, Required: x.Required, Password: x.Password, Choices: x.Choices,
			})
		}
	}
	return p
}
