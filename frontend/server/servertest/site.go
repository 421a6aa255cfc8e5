package servertest

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/cluster/agent/link/linktest"
	"ringo/cluster/member"
	"ringo/control"
	"ringo/frontend/server"
	"ringo/internal/release"
	"ringo/node"
	"ringo/node/nodetest"
	"ringo/node/vm"
	"ringo/testkit/memnet"
)

// Name is the name of the test node.
const Name = "web"

const config = `
node: {name: web}
pools:
  - {name: main, device: sda}
networks:
  - {name: lan}
vms:
  - name: demo
    memory: 8M
    kernel: talk
    disks: [{volume: main/data}]
    nics: [{network: lan}]
  - {name: other, memory: 8M, kernel: talk}
`

// Installation is the keys of some nodes, and their users.
type Installation struct {
	Keys      *keys.Folder
	Passwords map[string]string // by user
	Customize func(*node.Host)  // changes the machines that are added, if it is there
	CPUs      int               // of members of clusters; 0: 2
	Memory    uint64            // of each node, for VMs; 0: 64 MiB
	Sites     map[string]string // node.site, by node
	Settings  string            // more keys of node in their ringo.yaml, with commas between them
	More      string            // is appended to the ringo.yaml of the nodes that are added
	Stateless bool              // members of clusters get no disk for their settings
	Level     release.Level     // of the nodes that are added; 0: the newest
	// Network, if set before nodes are added, connects them and their clients in memory
	// instead of by loopback TCP. Tests under testing/synctest need it.
	Network *memnet.Network

	t        testing.TB
	networks string           // more entries of networks in ringo.yaml
	members  int              // how many were added to Network
	servers  int              // how many have an address of Network
	links    linktest.Network // between members, with Network
	packets  memnet.Packets   // their heartbeats
}

// NewNetwork returns a network for Installation.Network, with buffers of the size that TCP has.
func NewNetwork() *memnet.Network { return &memnet.Network{Window: 128 << 10} }

// Install makes an installation without nodes.
func Install(t testing.TB) *Installation {
	t.Helper()
	i := &Installation{t: t, Passwords: map[string]string{}}
	var err error
	i.Keys, err = keys.Create(filepath.Join(t.TempDir(), "keys"))
	require.NoError(t, err)
	for _, account := range accounts() {
		user, err := keys.UserOf(account.NewUser, account.hash)
		require.NoError(t, err)
		require.NoError(t, i.Keys.Merge(keys.Directory{Users: []keys.User{user}}))
		i.Passwords[user.Name] = account.password
	}
	return i
}

type account struct {
	v1.NewUser
	password, hash string
}

// accounts are the users of every installation. Their passwords are made once, since hashing is slow on purpose.
var accounts = sync.OnceValue(func() (all []account) {
	for name, role := range map[string]string{"ann": v1.RoleAdminister, "oli": v1.RoleOperate, "vic": v1.RoleView} {
		password, hash := keys.NewPassword()
		all = append(all, account{v1.NewUser{Name: name, Role: role}, password, hash})
	}
	return all
})

// Site is a node with its server.
type Site struct {
	*Installation
	Node    *node.Node
	Control *control.Local
	Name    string
	Address string
	Close   func()         // ends the server before the test does
	member  *member.Member // nil unless it can be in a cluster
	server  *server.Server
	// Boot starts the node again after Fail, with the same disks and address.
	// Its argument is the keys in the new bundle, or nil for the keys of the
	// first bundle. Boot needs a Network.
	Boot func(*keys.Node)
}

// Fail takes a node away with its VMs, without a word to the others.
func (s *Site) Fail() {
	s.Close()
	if s.member != nil {
		s.member.Close()
	}
	require.NoError(s.t, s.Node.VMs.Close())
}

// New serves a node until the end of the test. change may alter the configuration of
// its server.
func New(t testing.TB, change ...func(*server.Config)) *Site {
	t.Helper()
	return Install(t).Add(Name, change...)
}

// Add serves one more node.
func (i *Installation) Add(name string, change ...func(*server.Config)) *Site {
	i.t.Helper()
	return i.add(name, false, change)
}

// AddStateful adds a node that has a disk for its settings.
func (i *Installation) AddStateful(name string) *Site {
	i.t.Helper()
	return i.add(name, true, nil)
}

// add serves a node, which may have a disk for its settings.
func (i *Installation) add(name string, stateful bool, change []func(*server.Config)) *Site {
	t := i.t
	t.Helper()
	s := &Site{Installation: i, Name: name}
	var err error
	m := nodetest.NewMachine(t, cmp.Or(i.Memory, 64<<20))
	if i.Customize != nil {
		i.Customize(&m.Host)
	}
	settings := "name: " + name
	if site := i.Sites[name]; site != "" {
		settings += ", site: " + site
	}
	if i.Settings != "" {
		settings += ", " + i.Settings
	}
	if stateful {
		m.AddDisk(1 << 20)
		settings += ", state: " + m.Host.Disks[len(m.Host.Disks)-1].Name
	}
	text := strings.NewReplacer("name: web", settings, "vms:", i.networks+"vms:").Replace(config) + i.More
	s.Node, err = m.NewNode(t, text)
	require.ErrorContains(t, err, "pool create main")
	if i.Level != 0 {
		require.NoError(t, s.Node.Config.Store().SetLevel(i.Level))
	}
	p, err := s.Node.Pools.Find("main")
	require.NoError(t, err)
	require.NoError(t, p.Create(false))
	own, err := s.Keys.Node(name)
	require.NoError(t, err)
	s.Boot = func(k *keys.Node) {
		require.NoError(t, s.Node.Close())
		s.Node, _ = m.NewNode(t, text) // some VMs of config lack their volumes
		s.start(cmp.Or(k, own), change)
	}
	s.start(own, change)
	t.Cleanup(s.printLogOnFailure)
	return s
}

// printLogOnFailure prints the end of the node's log. A rare failure may not come again for a second look.
func (s *Site) printLogOnFailure() {
	const lines = 25
	if !s.t.Failed() {
		return
	}
	entries := s.Node.Log.Since(0)
	for _, e := range entries[max(0, len(entries)-lines):] {
		s.t.Logf("%s %s: %s", e.Time.Format("15:04:05.000"), s.Name, e.Text)
	}
}

func (s *Site) start(own *keys.Node, change []func(*server.Config)) {
	c := server.Config{Node: s.Node, Control: control.NewLocal(s.Node), Keys: own, Software: "test", Machine: v1.Machine{Backend: "fake"}}
	if s.Network != nil {
		c.Dial = s.Network.Dial
	}
	for _, f := range change {
		f(&c)
	}
	s.member = c.Cluster
	x := server.New(c)
	s.Control = x.Local()
	s.serve(x)
}

func (s *Site) serve(x *server.Server) {
	l := s.listen()
	s.server, s.Address = x, l.Addr().String()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- x.Serve(ctx, l) }()
	s.Close = sync.OnceFunc(func() {
		cancel()
		require.ErrorIs(s.t, <-done, context.Canceled)
	})
	s.t.Cleanup(s.Close)
}

func (s *Site) listen() net.Listener {
	if s.Network != nil && s.Address == "" {
		s.servers++
		s.Address = fmt.Sprintf("127.0.0.%d:443", 1+s.servers)
	}
	if s.Network != nil {
		return s.Network.Listen(s.Address)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(s.t, err)
	return l
}

// FindVM returns a VM of the node, and fails the test if there is none.
func (s *Site) FindVM(name string) *vm.VM {
	s.t.Helper()
	v, err := s.Node.VMs.Find(name)
	require.NoError(s.t, err)
	return v
}

// As gives a client with the certificate of a user. change may alter its configuration.
func (s *Site) As(user string, change ...func(*client.Config)) *client.Client {
	s.t.Helper()
	dir := s.t.TempDir()
	require.NoError(s.t, s.Keys.WriteUser(user, dir))
	return s.From(dir, change...)
}

// From gives a client with the keys of a folder.
func (s *Site) From(dir string, change ...func(*client.Config)) *client.Client {
	s.t.Helper()
	k, err := client.Keys(dir)
	require.NoError(s.t, err)
	k.Address, k.Node, k.Retry = s.Address, s.Name, time.Millisecond
	if s.Network != nil {
		k.Dial = client.DialWith(s.Network.Dial)
	}
	for _, f := range change {
		f(&k)
	}
	c := client.New(k)
	s.t.Cleanup(c.Close)
	return c
}
