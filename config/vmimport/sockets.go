package vmimport

// coresPerSocket returns the value of that key; 0 for a VM with one socket, which needs none.
func (p *Plan) coresPerSocket(s *System, o Options) int {
	const lost = "the VM had sockets of %d cores, and gets one socket, since %s; a licence may depend on that"
	switch cores := s.CoresPerSocket; {
	case cores <= 0 || cores >= s.VCPUs:
	case s.VCPUs%cores != 0:
		p.note(lost, cores, "its vCPUs do not fill them")
	case o.BelowLevel05:
		p.note(lost, cores, "more need a final upgrade to Ringo 0.5")
	default:
		return cores
	}
	return 0
}
