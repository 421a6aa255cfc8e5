package sitebench

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/ctl/command/recovercmd"
	"ringo/frontend/server/servertest"
	"ringo/testkit/cputime"
	"ringo/testkit/tier"
)

var (
	lostNodes = flag.Int("recover-nodes", 3, "nodes of TestRecoveryOfASite")
	lostHA    = flag.Int("recover-ha", 0, "its HA VMs")
	lostPlain = flag.Int("recover-plain", 0, "its VMs without HA, which are on the lost nodes")
)

// transcript is what ringoctl prints, with the time of each line.
type transcript struct {
	began  time.Time
	lines  []string
	times  []time.Duration
	onLine func(string)
}

// Write implements io.Writer.
func (x *transcript) Write(p []byte) (int, error) {
	for line := range strings.Lines(string(p)) {
		x.lines, x.times = append(x.lines, strings.TrimSpace(line)), append(x.times, time.Since(x.began))
		if x.onLine != nil {
			x.onLine(line)
		}
	}
	return len(p), nil
}

func (x *transcript) String() string { return strings.Join(x.lines, "\n") }

// digest leaves out most of the lines about single VMs.
func (x *transcript) digest() (text string) {
	isVM := func(i int) bool { return i >= 0 && i < len(x.lines) && strings.HasPrefix(x.lines[i], "VM ") }
	for i, line := range x.lines {
		if !isVM(i-1) || !isVM(i) || !isVM(i+1) || !strings.Contains(line, ": defined") {
			text += fmt.Sprintf("\n%10v [%d bytes] %.200s", x.times[i].Round(time.Millisecond), len(line), line)
		}
	}
	return text
}

// recoverCluster runs ringoctl cluster recover against the first node.
func (s *site) recoverCluster(ctx context.Context, onLine func(string), args ...string) (*transcript, error) {
	keys, first := s.t.TempDir(), s.rack.Nodes[0]
	require.NoError(s.t, s.Keys.WriteUser("ann", keys))
	said := &transcript{began: time.Now(), onLine: onLine}
	root := &cobra.Command{Use: "ringoctl", SilenceErrors: true, SilenceUsage: true}
	cli.InitRoot(ctx, root, said, said)
	cli.From(root).Dial = client.DialWith(s.Network.Dial)
	root.AddCommand(recovercmd.New())
	root.SetArgs(append([]string{"recover", "--config", keys, "--node", first.Name + "=" + first.Address}, args...))
	var err error
	cpu := cputime.Of(func() { err = root.Execute() })
	text := fmt.Sprint(err)
	s.t.Logf("recover %s took %v, and %v of CPU time; %d lines:%s\nerror of %d lines: %.700s",
		args[0], time.Since(said.began), cpu, len(said.lines), said.digest(), strings.Count(text, "\n")+1, text)
	return said, err
}

// addStopped defines stopped VMs, each with a volume of the pool, in turn on the nodes from first on.
func (s *site) addStopped(prefix string, count, first int, memory uint64, ha bool) {
	s.onEachNode(func(node int, c *client.Client) {
		for i := node - first; i >= 0 && i < count; i += len(s.admins) - first {
			ctx, d := s.t.Context(), definitionOf(fmt.Sprintf("%s-%04d", prefix, i))
			d.Memory, d.Disks = memory, []v1.DefinedDisk{{Volume: "tank/" + d.Name}}
			require.NoError(s.t, c.Volumes().Create(ctx, d.Disks[0].Volume, diskSize))
			_, err := c.VMs().Create(ctx, d)
			require.NoError(s.t, err)
			if ha {
				require.NoError(s.t, c.VMs().Protect(ctx, d.Name, client.Any, v1.Protect{Priority: 7}))
			}
		}
	})
	time.Sleep(15 * time.Second)
}

// lose takes nodes away as a power cut does: nothing answers at their addresses.
func (s *site) lose(nodes ...*servertest.Site) {
	var failing sync.WaitGroup
	for _, n := range nodes {
		failing.Go(n.Fail)
	}
	failing.Wait()
	for _, n := range nodes {
		host, _, _ := net.SplitHostPort(n.Address)
		s.t.Cleanup(s.Network.Cut(host, "127.0.0.1"))
	}
	time.Sleep(20 * time.Second)
}

// TestRecoveryOfASite loses the majority of a site whose size the flags give.
func TestRecoveryOfASite(t *testing.T) {
	if *lostHA+*lostPlain == 0 {
		t.Skip("needs -recover-ha or -recover-plain")
	}
	onSite(t, *lostNodes, func(s *site) {
		left := (*lostNodes - 1) / 2
		slices.Reverse(s.rack.Nodes) // the first seven vote, so they must be among the lost
		slices.Reverse(s.admins)
		s.t.Log("CPU time of the definitions:", cputime.Of(func() {
			s.addStopped("app-server", *lostHA, 0, vmMemory, true)
			s.addStopped("build-agent", *lostPlain, left, vmMemory, false)
		}))
		s.lose(s.rack.Nodes[left:]...)
		dir := s.t.TempDir() + "/saved"
		_, err := s.recoverCluster(s.t.Context(), nil, "--yes", "--into", dir)
		if err != nil {
			_, err = s.recoverCluster(s.t.Context(), nil, "--resume", dir)
		}
		for _, n := range s.rack.Nodes[:left] {
			s.t.Logf("%s has %d VMs of its own", n.Name, len(n.Node.VMs.Local()))
		}
		require.True(s.t, err == nil, "the recovery fails, and so does --resume")
	})
}

// Two survivors with 8 GiB each have room for 12 VMs of 1 GiB.
func TestRecoveredVMsFitOnTheSurvivors(t *testing.T) {
	tier.Long(t)
	onSmallLUNs(t, 5, func(s *site) {
		const count = 12
		s.addStopped("build-agent", count, 2, 1<<30, false)
		s.lose(s.rack.Nodes[2:]...)
		_, err := s.recoverCluster(s.t.Context(), nil, "--yes", "--into", s.t.TempDir()+"/saved")
		require.NoError(s.t, err)
		for i := range count {
			_, err := s.admins[0].VMs().Act(s.t.Context(), fmt.Sprintf("build-agent-%04d", i), client.Any, v1.ActionStart)
			assert.NoError(s.t, err)
		}
	})
}

// The stopped VMs of the lost nodes must not take the room of the HA VMs unless the plan says so.
func TestRecoveryLeavesRoomForTheHAVMs(t *testing.T) {
	tier.Long(t)
	onSmallLUNs(t, 3, func(s *site) {
		s.addStopped("database", 1, 0, 1<<30, true)
		s.act(s.admins[0], "database-0000", v1.ActionStart)
		s.addStopped("build-agent", 8, 1, 1<<30, false)
		s.lose(s.rack.Nodes[1:]...)
		_, err := s.recoverCluster(s.t.Context(), nil, "--yes", "--into", s.t.TempDir()+"/saved")
		require.NoError(s.t, err)
		time.Sleep(time.Minute)
		_, err = s.admins[0].VMs().Act(s.t.Context(), "database-0000", client.Any, v1.ActionStart)
		assert.NoError(s.t, err)
		time.Sleep(time.Minute)
		require.Equal(s.t, 1, running(s.rack.Nodes[:1]))
	})
}

// The definitions of the lost nodes fit into the survivors' ringo.yaml together, but not into the first one's.
func TestRecoveryOfMoreDefinitionsThanOneNodeHolds(t *testing.T) {
	tier.Long(t)
	onSmallLUNs(t, 5, func(s *site) {
		s.onEachNode(func(node int, c *client.Client) {
			for i := 0; node >= 2 && i < 90; i++ {
				d := definitionOf(fmt.Sprint("agent-", node, "-", i))
				d.Notes = strings.Repeat("n", 4000)
				_, err := c.VMs().Create(s.t.Context(), d)
				require.NoError(s.t, err)
			}
		})
		time.Sleep(15 * time.Second)
		s.lose(s.rack.Nodes[2:]...)
		_, err := s.recoverCluster(s.t.Context(), nil, "--yes", "--into", s.t.TempDir()+"/saved")
		require.True(s.t, err == nil, "the recovery fails")
	})
}

// disturbance is what happens to a recovery some time after it has printed a line.
type disturbance struct {
	name, line string
	after      time.Duration
	node       int // restarts; -1: the user interrupts the command
}

func TestRecoveryResumesAfterAFailureInEachStep(t *testing.T) {
	tier.Long(t)
	const saved, created, joined, adopted = "is saved", "has created", "has joined", "adopted, with"
	const ms = time.Millisecond
	for _, d := range []disturbance{
		{"second-restarts-before-it-leaves", saved, time.Second, 1},
		{"first-restarts-while-it-leaves", saved, 5 * time.Second, 0},
		{"interrupt-while-they-leave", saved, 5 * time.Second, -1},
		{"second-restarts-before-it-joins", created, 0, 1},
		{"second-restarts-while-it-joins", created, 30 * ms, 1},
		{"first-restarts-in-the-join", created, 30 * ms, 0},
		{"interrupt-in-the-join", created, 30 * ms, -1},
		{"first-restarts-in-the-adoption", "", 40 * ms, 0},
		{"interrupt-in-the-adoption", "", 40 * ms, -1},
		{"first-restarts-among-the-VMs", adopted, 50 * ms, 0},
	} {
		t.Run(d.name, func(t *testing.T) { onSmallLUNs(t, 5, d.try) })
	}
}

func (d disturbance) try(s *site) {
	const count = 6
	t := s.t
	s.addVMsOn(2, count, 1)
	s.addStopped("build-agent", 3, 2, vmMemory, false)
	s.lose(s.rack.Nodes[2:]...)

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var disturbing sync.WaitGroup
	onLine := func(line string) {
		if !strings.Contains(line, cmp.Or(d.line, "has joined")) {
			return
		}
		disturbing.Go(func() {
			for d.line == "" && len(s.rack.Nodes[0].Node.Pools.Cluster().State().VolumesOf("tank")) == 0 {
				time.Sleep(time.Millisecond)
			}
			time.Sleep(d.after)
			if d.node < 0 {
				interrupt()
				return
			}
			s.rack.Nodes[d.node].Fail()
			time.Sleep(3 * time.Minute)
			s.rack.Nodes[d.node].Boot(nil)
		})
	}
	dir := t.TempDir() + "/saved"
	_, err := s.recoverCluster(ctx, onLine, "--yes", "--into", dir)
	disturbing.Wait()
	time.Sleep(30 * time.Second)
	if err != nil {
		_, err = s.recoverCluster(t.Context(), nil, "--resume", dir)
		require.NoError(t, err)
	} else {
		t.Log("the recovery has outlasted the disturbance")
	}
	time.Sleep(time.Minute)
	c := s.admins[0]
	require.Len(t, s.rack.Nodes[0].Cluster(t).Members, 2)
	withSnapshot := func() (n int) {
		for _, name := range s.vms {
			snapshots, err := c.Snapshots().List(t.Context(), name)
			require.NoError(t, err)
			n += len(snapshots)
		}
		return n
	}
	assert.Equal(t, count, withSnapshot(), "VMs that list their snapshot")
	for _, name := range s.vms {
		s.act(c, name, v1.ActionStart)
	}
	for i := range 3 {
		s.act(c, fmt.Sprintf("build-agent-%04d", i), v1.ActionStart)
	}
	s.awaitRunning(s.rack.Nodes[:2])
	time.Sleep(time.Minute)
	assert.Equal(t, count, withSnapshot(), "VMs that list their snapshot once they run")
}

func TestRecoveryGoesOnWithoutASurvivorThatDies(t *testing.T) {
	tier.Long(t)
	for name, line := range map[string]string{"before it leaves": "is saved", "after it has joined": "has joined"} {
		t.Run(name, func(t *testing.T) { loseSecondSurvivor(t, line) })
	}
}

// loseSecondSurvivor does that for good, when the recovery prints a line.
func loseSecondSurvivor(t *testing.T, at string) {
	onSmallLUNs(t, 5, func(s *site) {
		s.addStopped("database", 1, 0, vmMemory, true)
		s.addStopped("build-agent", 2, 4, vmMemory, false)
		s.lose(s.rack.Nodes[2:]...)
		dir := s.t.TempDir() + "/saved"
		_, err := s.recoverCluster(s.t.Context(), func(line string) {
			if strings.Contains(line, at) {
				s.rack.Nodes[1].Fail()
			}
		}, "--yes", "--into", dir)
		require.Error(s.t, err)
		_, err = s.recoverCluster(s.t.Context(), nil, "--resume", dir)
		require.ErrorContains(s.t, err, "add --without node02")
		_, err = s.recoverCluster(s.t.Context(), nil, "--resume", dir, "--without", "node02", "--yes")
		require.NoError(s.t, err)
		s.act(s.admins[0], "database-0000", v1.ActionStart)
		s.act(s.admins[0], "build-agent-0000", v1.ActionStart)
		s.act(s.admins[0], "build-agent-0001", v1.ActionStart)
		time.Sleep(time.Minute)
		require.Equal(s.t, 2, running(s.rack.Nodes[:1]), "the HA VM, and the one that was meant for the second node")
	})
}
