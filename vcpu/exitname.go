package vcpu

// NameOf returns the vendor's name for an exit of v, or else the name of its kind.
func NameOf(v VCPU, e *Exit) string {
	if name := v.ExitName(e); name != "" {
		return name
	}
	return e.Kind.String()
}
