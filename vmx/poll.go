package vmx

// Poll implements vcpu.VCPU.
func (v *VCPU) Poll(poll func(last bool) bool) { v.poll = poll }

// ExpectCompletion implements vcpu.VCPU.
func (v *VCPU) ExpectCompletion() { v.c.guest.ExpectCompletion() }

// HaltPollTicks implements vcpu.VCPU.
func (v *VCPU) HaltPollTicks() uint64 { return v.c.guest.PollTicks.Load() }

// enterPolling is the first entry after Poll.
func (v *VCPU) enterPolling() error {
	poll := v.poll
	v.poll = nil
	return v.c.guest.EnterPolling(poll)
}
