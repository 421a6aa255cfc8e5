package health

import "strings"

const vmPrefix = "vm "

// VMOf returns the name of the VM in an object such as "vm web" or "vm web job nightly", or "".
func VMOf(object string) string {
	rest, ok := strings.CutPrefix(object, vmPrefix)
	if !ok {
		return ""
	}
	name, _, _ := strings.Cut(rest, " ")
	return name
}

// WithVM returns an object with another text in place of its VM's name. An object that names no VM stays as it is.
func WithVM(object, vm string) string {
	name := VMOf(object)
	if name == "" {
		return object
	}
	return vmPrefix + vm + object[len(vmPrefix+name):]
}
