package bundle

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNamesOfNICs(t *testing.T) {
	parse := func(keys string) Problems {
		d := &decoder{}
		d.bundle([]byte("networks: [{name: lan}]\nvms: [{name: a, memory: 64M, firmware: bios, nics: [" + keys + "]}]"))
		return d.problems
	}
	named := func(name string) string { return "{network: lan, name: " + name + "}, " }
	require.Empty(t, parse(named("ens18")+named("ens17")+named("eno18")+"{network: lan}"))
	require.Empty(t, parse(named("enp6s18")+named("enp6s19")+named("enp1s0")+named("enp2s0")))
	require.Empty(t, parse(named("enp6s18")+"{network: lan}"), "the second NIC leaves slot 18 to the first")
	for keys, want := range map[string]string{
		named("enp6s18") + "{network: lan, slot: 18, name: ens192}": "its slot 18 would change the name of nics[0]",
		named("eth0"):                     "expected ens or eno with a number from 1 to 16383",
		named("enp8s18"):                  "or a name from enp1s0 to enp7s31",
		named("enp6s18") + named("ens18"): "it and nics[0] would both be named ens18",
		named("enp1s0") + named("enp1s0"): "it and nics[0] would both be named enp1s0",
		named("ens16384"):                 "expected ens or eno",
		named("ens01"):                    "expected ens or eno",
		named("eno1") + named("eno1"):     "it and nics[0] would both be named eno1",
		named("ens18") + "{network: lan}": "it and nics[0] would both be named ens18",
	} {
		require.ErrorContains(t, parse(keys), want, keys)
	}
}
