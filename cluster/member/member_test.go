package member_test

import (
	"context"
	"errors"
	"net"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
	"ringo/cluster/agent"
	"ringo/cluster/agent/heartbeat"
	"ringo/cluster/agent/link/linktest"
	"ringo/cluster/agent/shared"
	"ringo/cluster/agent/shared/sharedtest"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/hv"
	"ringo/node"
	"ringo/node/errdefs"
	"ringo/node/network"
	"ringo/node/nodetest"
	"ringo/storage/block"
	"ringo/storage/pool"
	"ringo/testkit/memnet"
)

const mib = 1 << 20

// rack is a room with nodes of one installation, each with a pool.
type rack struct {
	t         *testing.T
	keys      *keys.Folder
	net       linktest.Network
	udp       memnet.Packets
	tie       *sharedtest.LUN  // nil: there is no SAN
	tieOnSAN  bool             // the quorum disk is a LUN of the nodes, not tie
	customize func(*node.Host) // changes the machines that are added, if it is there
	more      string           // is appended to their ringo.yaml
}

// machine is a node that can lose its power and keeps its disks.
type machine struct {
	*member.Member
	Node     *node.Node
	rack     *rack
	host     *nodetest.Machine
	name     string
	config   string
	deaf     error // why nothing can call it
	old      bool  // it knows no heartbeats
	listener net.Listener
}

func newRack(t *testing.T) *rack {
	f, err := keys.Create(filepath.Join(t.TempDir(), "keys"))
	require.NoError(t, err)
	return &rack{t: t, keys: f}
}

func (r *rack) add(name string) *machine {
	m := &machine{rack: r, name: name, host: nodetest.NewMachine(r.t, 64*mib)}
	m.host.AddDisk(16 * mib)
	if r.customize != nil {
		r.customize(&m.host.Host)
	}
	m.config = "node: {name: " + name + "}\npools: [{name: main, device: sdb}]\nvms: [{name: own-" + name + ", memory: 8M, kernel: talk, autostart: false}]\n" + r.more
	n, err := m.host.NewNode(r.t, m.config)
	require.ErrorContains(r.t, err, "pool create main")
	p, err := n.Pools.Find("main")
	require.NoError(r.t, err)
	require.NoError(r.t, p.Create(false))
	m.Node = n
	m.begin()
	return m
}

// at is where others reach it.
func (m *machine) at() *net.UDPAddr {
	return &net.UDPAddr{IP: net.IP{10, 0, 0, m.name[0]}, Port: member.Port}
}

func (m *machine) begin() {
	t := m.rack.t
	own, err := m.rack.keys.Node(m.name)
	require.NoError(t, err)
	m.Member, err = member.New(member.Config{
		Node: m.Node, Keys: own, CPUs: 2,
		Listen: func() (net.Listener, error) {
			if m.deaf != nil {
				return nil, m.deaf
			}
			m.listener = m.rack.net.Listen(m.at().String())
			return m.listener, nil
		},
		Dial: m.rack.net.Dial,
		Packets: func() (heartbeat.Socket, error) {
			if m.old {
				return nil, network.ErrNoAddress
			}
			return m.rack.udp.Listen(m.at()), nil
		},
		Endpoints: func() state.Endpoints {
			return state.Endpoints{Addresses: []string{m.at().IP.String()}, API: []string{m.name}}
		},
		OpenLUN: func(name string) (block.Shared, func() error, error) {
			if m.rack.tieOnSAN {
				return m.Node.SAN.OpenShared(name)
			}
			if m.rack.tie == nil || name != "array/2" {
				return nil, nil, errdefs.ErrNoDevice
			}
			return m.rack.tie, func() error { return nil }, nil
		},
	})
	require.NoError(t, err)
}

// cut takes the power away. What was in memory is lost.
func (m *machine) cut() {
	m.host.CutPower()
	m.Member.Close()
	_ = m.Node.Close() // its disks do not answer
}

// boot gives it back.
func (m *machine) boot() {
	n, err := m.host.NewNode(m.rack.t, m.config)
	require.NoError(m.rack.t, err)
	m.Node = n
	m.begin()
}

// join has one member invite another node.
func (m *machine) join(t *testing.T, by *machine) {
	i, err := by.Invite(t.Context(), state.Member{Name: m.name, Processor: m.Offer(), Addresses: []string{m.at().IP.String()}})
	require.NoError(t, err)
	require.NoError(t, m.Join(t.Context(), i))
}

func running(m *machine, vm string) bool {
	v, err := m.Node.VMs.Find(vm)
	return err == nil && v.Status().State == hv.StateRunning
}

// owner is the only machine on which a VM runs.
func owner(t *testing.T, vm string, all ...*machine) (o *machine) {
	for _, m := range all {
		if running(m, vm) {
			require.Nil(t, o, "%s runs twice", vm)
			o = m
		}
	}
	return o
}

// failoverTime has room for the loss of the leader, which takes up to 4.5 s.
const failoverTime = 6 * time.Second

const web = "name: web\nmemory: 8M\nkernel: talk\n"

func TestCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		a, b, c := r.add("a"), r.add("b"), r.add("c")
		_, err := a.Invite(t.Context(), state.Member{Name: "b"})
		require.ErrorIs(t, err, member.ErrNoCluster)
		require.NoError(t, a.Create("office"))
		require.ErrorIs(t, a.Create("again"), member.ErrAlreadyMember)
		time.Sleep(5 * time.Second)
		b.join(t, a)
		c.join(t, b)
		time.Sleep(5 * time.Second)
		require.NoError(t, c.View(func(v agent.View) {
			require.Equal(t, "office", v.Name)
			require.Equal(t, []string{"a", "b", "c"}, v.Names())
			require.ElementsMatch(t, []string{"a", "b", "c"}, v.Voters)
		}))

		require.NoError(t, b.Define(t.Context(), state.VM{Name: "web", Definition: web}))
		require.Nil(t, owner(t, "web", a, b, c))
		require.NoError(t, c.SetPower(t.Context(), "web", true))
		time.Sleep(time.Second)
		first := owner(t, "web", a, b, c)
		require.NotNil(t, first)
		v, err := first.Node.VMs.Find("web")
		require.NoError(t, err)
		v.Terminal().Type([]byte("abc"))
		time.Sleep(time.Minute)
		require.Equal(t, hv.StateRunning, v.Status().State, "its lease is renewed")

		first.cut()
		lost := time.Now()
		for owner(t, "web", a, b, c) == nil {
			time.Sleep(10 * time.Millisecond)
		}
		t.Logf("its VM runs again after %v", time.Since(lost))
		require.Less(t, time.Since(lost), failoverTime)
		first.boot()
		time.Sleep(20 * time.Second)
		second := owner(t, "web", a, b, c)
		require.NotSame(t, first, second, "it stays where it is")

		w, err := second.Node.VMs.Find("web")
		require.NoError(t, err)
		w.Terminal().Type([]byte("Q"))
		time.Sleep(5 * time.Second)
		require.False(t, a.Member.VM("web").On, "it has turned itself off")
		_, err = second.Node.VMs.Find("web")
		require.ErrorIs(t, err, errdefs.ErrNoVM)
		require.EqualValues(t, 64*mib, second.Node.Memory.Usage().Free)
		for _, m := range []*machine{a, b, c} {
			m.cut()
		}
	})
}

// The nodes' clocks tick in step here, so in one election of six both survivors begin to campaign at the same moment.
func TestAnElectionTakesOneRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		all := map[string]*machine{"a": r.add("a"), "b": r.add("b"), "c": r.add("c")}
		require.NoError(t, all["a"].Create("office"))
		time.Sleep(5 * time.Second)
		all["b"].join(t, all["a"])
		all["c"].join(t, all["a"])
		leaderSeenBy := func(name string) (leader string) {
			require.NoError(t, all[name].View(func(v agent.View) { leader = v.Leader }))
			return leader
		}
		for range 30 {
			time.Sleep(5 * time.Second)
			lost := leaderSeenBy("a")
			all[lost].cut()
			time.Sleep(1400 * time.Millisecond)
			survivor := map[string]string{"a": "b", "b": "c", "c": "a"}[lost]
			require.NotContains(t, []string{"", lost}, leaderSeenBy(survivor))
			all[lost].boot()
		}
		for _, m := range all {
			m.cut()
		}
	})
}

// TestAnIsolatedNode stops its VM before another one starts it, and lets it go on if
// nobody has.
func TestAnIsolatedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		a, b, c := r.add("a"), r.add("b"), r.add("c")
		all := []*machine{a, b, c}
		require.NoError(t, a.Create("office"))
		time.Sleep(5 * time.Second)
		b.join(t, a)
		c.join(t, a)
		require.NoError(t, a.Define(t.Context(), state.VM{Name: "web", Definition: web, On: true}))
		time.Sleep(5 * time.Second)
		first := owner(t, "web", all...)
		v, err := first.Node.VMs.Find("web")
		require.NoError(t, err)

		first.Member.Close() // nothing of the cluster reaches it, and nobody tells the VM
		_, err = first.Node.VMs.Find("web")
		require.ErrorIs(t, err, errdefs.ErrNoVM)
		require.NotEqual(t, hv.StateRunning, v.Status().State)
		time.Sleep(failoverTime)
		require.NotSame(t, first, owner(t, "web", all...))

		// All but one are gone: it has no majority, and its VM stands still. Then they are back.
		second := owner(t, "web", all...)
		for _, m := range all {
			if m != second && m != first {
				m.cut()
				time.Sleep(4 * time.Second)
				w, err := second.Node.VMs.Find("web")
				require.NoError(t, err)
				require.Equal(t, hv.StatePaused, w.Status().State)
				w.Terminal().Type([]byte("abc"))
				m.boot()
				time.Sleep(5 * time.Second)
				require.Equal(t, hv.StateRunning, w.Status().State, "it goes on")
			}
		}
		for _, m := range all {
			m.cut()
		}
	})
}

// TestNothingStays of a cluster that a node could not make or join: its next start must not
// find one.
func TestNothingStays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		a := r.add("a")
		a.deaf = errors.New("no network")
		volumes := func() []pool.Info {
			p, err := a.Node.Pools.Find("main")
			require.NoError(t, err)
			open, err := p.Use()
			require.NoError(t, err)
			return open.Volumes()
		}
		require.ErrorIs(t, a.Create("office"), a.deaf)
		require.Empty(t, volumes())
		require.ErrorIs(t, a.Join(t.Context(), &member.Invitation{Cluster: 1, Name: "office"}), a.deaf)
		require.Empty(t, volumes())
		a.deaf = nil
		require.NoError(t, a.Create("office"))
		a.cut()
	})
}

func TestMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		a, b := r.add("a"), r.add("b")
		require.ErrorIs(t, a.Leave(t.Context(), false), member.ErrNoCluster)
		require.NoError(t, a.Create("office"))
		time.Sleep(5 * time.Second)
		for what, text := range map[string]string{
			"the unknown pool":      "name: web\nmemory: 8M\nkernel: talk\ndisks: [{volume: none/web}]\n",
			"only this node":        "name: web\nmemory: 8M\nkernel: talk\ndisks: [{volume: main/web}]\n",
			"boots from [main/web]": "name: web\nmemory: 8M\nkernel: volume:main/web\n",
			"no such file":          "name: web\nmemory: 8M\nkernel: vmlinuz\n",
		} {
			require.ErrorContains(t, a.Define(t.Context(), state.VM{Name: "web", Definition: text}), what)
		}
		require.NoError(t, a.Define(t.Context(), state.VM{Name: "web", Definition: web}))
		require.ErrorContains(t, a.Leave(t.Context(), false), "this is the last node, and the cluster has 1 VM;")

		b.join(t, a)
		time.Sleep(5 * time.Second)
		require.NoError(t, a.Leave(t.Context(), false), "the only one that votes")
		time.Sleep(5 * time.Second)
		require.NoError(t, b.SetPower(t.Context(), "web", true))
		time.Sleep(5 * time.Second)
		require.Same(t, b, owner(t, "web", a, b))
		require.ErrorIs(t, a.View(func(agent.View) {}), member.ErrNoCluster)
		p, err := a.Node.Pools.Find("main")
		require.NoError(t, err)
		open, err := p.Use()
		require.NoError(t, err)
		require.Empty(t, open.Volumes())
		a.join(t, b)

		// One that was removed while it was there forgets the cluster when it is told to.
		time.Sleep(5 * time.Second)
		require.NoError(t, b.SetPower(t.Context(), "web", false))
		require.NoError(t, b.Remove(t.Context(), "a"))
		time.Sleep(10 * time.Second)
		require.NoError(t, a.Leave(t.Context(), false))
		a.join(t, b)

		// Without the one that votes nobody answers.
		time.Sleep(5 * time.Second)
		b.cut()
		short, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		require.ErrorIs(t, a.Leave(short, false), context.DeadlineExceeded)
		require.NoError(t, a.Leave(short, true))
		b.boot()
		time.Sleep(5 * time.Second)
		a.join(t, b)
		require.NoError(t, b.SetPower(t.Context(), "web", true))

		b.cut()
		time.Sleep(time.Minute)
		b.boot()
		time.Sleep(10 * time.Second)
		require.NotNil(t, owner(t, "web", a, b), "both know of each other after a restart")
		require.NoError(t, a.SetPower(t.Context(), "web", false))
		now := a.Member.VM("web").Version
		require.ErrorIs(t, a.Delete(t.Context(), "web", now-1), state.ErrStale, "somebody has changed it since")
		require.NoError(t, a.Delete(t.Context(), "web", now))
		a.cut()
		b.cut()
	})
}

// TestTwoNodes: whichever is lost, the other one goes on alone by the record on the SAN, and
// takes the first in again.
func TestTwoNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		a, b := r.add("a"), r.add("b")
		require.NoError(t, a.Create("office"))
		time.Sleep(5 * time.Second)
		require.ErrorIs(t, a.SetQuorumDisk(t.Context(), "array/2"), member.ErrNotTwoNodes)
		b.join(t, a)
		require.NoError(t, a.Define(t.Context(), state.VM{Name: "web", Definition: web, On: true}))
		require.ErrorIs(t, b.CheckQuorumDisk("array/2"), errdefs.ErrNoDevice)
		r.tie = sharedtest.New()
		copy(r.tie.Content, "somebody's data")
		require.ErrorIs(t, b.CheckQuorumDisk("array/2"), shared.ErrForeign)
		clear(r.tie.Content)
		for _, m := range []*machine{a, b} {
			require.NoError(t, m.CheckQuorumDisk("array/2"))
		}
		require.NoError(t, b.SetQuorumDisk(t.Context(), "array/2"))
		time.Sleep(10 * time.Second)
		require.NoError(t, a.View(func(v agent.View) { require.ElementsMatch(t, []string{"a", "b"}, v.Voters) }))
		for _, lost := range []*machine{a, b, a, b} {
			other := a
			if lost == a {
				other = b
			}
			lost.cut()
			at := time.Now()
			for !running(other, "web") {
				require.Less(t, time.Since(at), 20*time.Second, "%s does not go on alone", other.name)
				time.Sleep(10 * time.Millisecond)
			}
			lost.boot()
			time.Sleep(30 * time.Second)
			require.NoError(t, lost.View(func(v agent.View) {
				require.NotNil(t, v.State)
				require.ElementsMatch(t, []string{"a", "b"}, v.Voters)
			}))
			require.NotNil(t, owner(t, "web", a, b))
		}
		a.cut()
		b.cut()
	})
}
