package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/ctl/command/clustercmd"
	"ringo/frontend/server/servertest"
	"ringo/hv/cpuid"
	"ringo/node"
	"ringo/x86"
)

// TestProcessors: a node with an older processor joins a cluster in which a VM runs.
func TestProcessors(t *testing.T) {
	i := servertest.Install(t)
	useKeyFolder(t, i.Keys)
	i.Customize = func(h *node.Host) {
		old := h.HV.CPUID
		h.HV.CPUID = func(leaf, sub uint32) (a, b, c, d uint32) {
			a, b, c, d = old(leaf, sub)
			if leaf == 1 {
				c |= x86.CPUID1ECXSSSE3
			}
			return a, b, c, d
		}
	}
	clustered(t, i, "a")
	i.Customize = nil
	b := clustered(t, i, "b")
	require.NoError(t, b.Node.Editor.Delete("other", "*"))
	ok(t, "--node", "a", "cluster", "create", "office")
	ok(t, "--node", "a", "vm", "protect", "other")
	ok(t, "--node", "a", "vm", "start", "other")
	require.Eventually(t, func() bool { return strings.Contains(ok(t, "--node", "a", "vm", "list"), "running") }, time.Minute, 50*time.Millisecond)
	out := ok(t, "--node", "a", "cluster", "show")
	require.Regexp(t, `VMs of the cluster see: AuthenticAMD, 40 address bits, .* ssse3 `, out)
	require.NotContains(t, out, "lacks")

	out = ok(t, "--node", "b", "node", "join", "a")
	require.Contains(t, out, "Its processor lacks what the others have: ssse3. VMs of the cluster do not see that any more from their next start on.\n")
	require.Contains(t, out, "These run on with what they have seen, and cannot go to b before they are stopped and started: other\n")
	out = ok(t, "--node", "a", "cluster", "show")
	require.NotRegexp(t, `VMs of the cluster see: .* ssse3`, out)
	require.Contains(t, out, "The processor of b lacks what all others have: ssse3\n")
	require.Regexp(t, `(?m)^other +running +a .* until its next start not to b$`, out)
	ok(t, "--node", "a", "vm", "stop", "other")
	ok(t, "--node", "a", "vm", "start", "other")
	require.Eventually(t, func() bool {
		out := ok(t, "cluster", "show") // of which a node may have a copy that is a second old
		return strings.Contains(out, "other  running") && !strings.Contains(out, "until its next start")
	}, time.Minute, 50*time.Millisecond)
}

func TestDescribeProcessor(t *testing.T) {
	v2, _ := cpuid.Level("x86-64-v2")
	require.Equal(t, "GenuineIntel, 39 address bits, x86-64-v2", clustercmd.DescribeProcessor(&v1.Processor{Vendor: "GenuineIntel", AddressBits: 39, Features: v2.Features}))
	require.Equal(t, "GenuineIntel, 39 address bits, x86-64-v2, avx", clustercmd.DescribeProcessor(&v1.Processor{Vendor: "GenuineIntel", AddressBits: 39, Features: append(v2.Features, "avx")}))
	require.Equal(t, "AuthenticAMD, 48 address bits, fpu sse", clustercmd.DescribeProcessor(&v1.Processor{Vendor: "AuthenticAMD", AddressBits: 48, Features: []string{"fpu", "sse"}}))
	var out strings.Builder
	x := &v1.Cluster{Self: "b", Members: []v1.Member{{Name: "a"}, {Name: "b", Processor: &v1.Processor{}}, {Name: "w", Witness: true}}}
	clustercmd.WriteArrival(&out, x)
	require.Contains(t, out.String(), "until these nodes are updated and say what theirs have: a\n")
	before := out.String()
	out.Reset()
	clustercmd.WriteProcessors(&out, x)
	require.Equal(t, "\n"+before, out.String())
}
