package memtarget

const discoveryName = "nqn.2014-08.org.nvmexpress.discovery"

// discoveryLog lists the discovery subsystem and the target, as Linux's nvmet does.
func (t *Target) discoveryLog() []byte {
	const tcp, ipv4, subsystem, currentDiscovery = 3, 1, 2, 3
	log := make([]byte, 3*1024)
	le.PutUint64(log[8:], 2+t.ExtraRecords)
	for i, name := range []string{discoveryName, t.Name} {
		e := log[1024*(i+1):]
		e[0], e[1], e[2] = tcp, ipv4, [...]byte{currentDiscovery, subsystem}[i]
		copy(e[32:], "4420    ")
		copy(e[256:], name)
		copy(e[512:], "0.0.0.0 ")
	}
	return log
}
