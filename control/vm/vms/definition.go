package vms

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/cluster/core/state"
	"ringo/hv"
)

// Definition converts a VM's definition for the API. api/schematest generates the conversion of each field, which
// uses the functions below.
func Definition(d *bundle.VM) v1.Definition { return convertVM(d) }

// each converts the entries of a list. It returns nil for an empty list.
func each[From, To any](list []From, convert func(*From) To) (all []To) {
	for i := range list {
		all = append(all, convert(&list[i]))
	}
	return all
}

// optional converts a section that may be absent.
func optional[From, To any](section *From, convert func(*From) To) *To {
	if section == nil {
		return nil
	}
	return new(convert(section))
}

// notNil makes JSON show an empty list as [], and not as null.
func notNil[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

// valueIf returns the zero value, which JSON omits, unless the value is shown.
func valueIf[T any](shown bool, value T) (zero T) {
	if shown {
		return value
	}
	return zero
}

// pointerIf is for a field whose zero value differs from an omitted one.
func pointerIf[T any](shown bool, value T) *T {
	if shown {
		return new(value)
	}
	return nil
}

// durationText returns "" for a duration that is not set.
func durationText(d time.Duration) string {
	if d == 0 {
		return ""
	}
	return d.String()
}

// texts formats each item of a list.
func texts[T fmt.Stringer](list []T) (all []string) {
	for _, x := range list {
		all = append(all, x.String())
	}
	return all
}

// Protection converts the priority and the placement rules of an HA VM.
func Protection(v *state.VM) v1.Protect {
	return v1.Protect{
		Priority: v.Priority, Apart: v.AntiAffinity, Together: v.Affinity, Site: v.Site,
		Nodes: v1.NamesOf(slices.Concat(v.Nodes, v.Preferred)...), Strict: len(v.Nodes) > 0,
	}
}

// UUIDOf returns the UUID that a guest sees. If the definition has none, it is derived from the VM's name.
func UUIDOf(d *v1.Definition) string {
	u := hv.DefaultUUID(d.Name)
	return cmp.Or(d.UUID, fmt.Sprintf("%x-%x-%x-%x-%x", u[:4], u[4:6], u[6:8], u[8:10], u[10:]))
}
