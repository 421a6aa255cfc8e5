package vcpu

// Notifier is a further ability of a VCPU: it learns of an interrupt that was
// delivered to its APIC without leaving the guest, where the processor does that, or
// together with others.
type Notifier interface {
	// Notify is Kick for a caller that has left all that it wants in the Area,
	// by package apic. Any goroutine may call it.
	Notify()
}
