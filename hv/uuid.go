package hv

// DefaultUUID returns the UUID of a VM whose Config has none.
func DefaultUUID(name string) [16]byte { return uuid(name) }
