package replica_test

import (
	"encoding/pem"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
	"ringo/node"
	"ringo/node/storage/hostdisk"
	"ringo/storage/ram"
)

const (
	page = 4096
	// definition defines the VM db. Its argument is the pool's name.
	definition = "name: db\nmemory: 8M\nkernel: talk\ndisks: [{volume: %[1]s/db-0}, {volume: %[1]s/db-1}]\nnics: [{network: lan}]\n"
)

// side is an installation. The other one reaches its node a as "far-a".
type side struct {
	*servertest.Installation
	t     *testing.T
	nodes []*servertest.Site
	c     *client.Client
	pool  string
	disk  *powered // of a single node's pool
	far   *side
	link  link // to the other side
	rand  *rand.Rand
}

// twoSides runs a test on a fake clock, with single nodes or with clusters that have the pool tank. The
// source runs the VM db, and each side has a token of the other one as the secret far.
func twoSides(t *testing.T, clusters bool, test func(t *testing.T, source, standby *side)) {
	twoSidesOf(t, func(t *testing.T) *side { return newSide(t, clusters) }, test)
}

func twoSidesOf(t *testing.T, newSide func(*testing.T) *side, test func(t *testing.T, source, standby *side)) {
	synctest.Test(t, func(t *testing.T) {
		source, standby := newSide(t), newSide(t)
		source.far, standby.far = standby, source
		source.storeToken()
		standby.storeToken()
		for i, size := range []uint64{1 << 20, 256 << 10} {
			require.NoError(t, source.c.Volumes().Create(t.Context(), fmt.Sprint(source.pool, "/db-", i), size))
		}
		_, err := source.c.VMs().Define(t.Context(), v1.NewDefinition{Text: fmt.Sprintf(definition, source.pool)})
		require.NoError(t, err)
		source.setNVRAM("first")
		if len(source.nodes) > 1 {
			require.NoError(t, source.c.VMs().Protect(t.Context(), "db", client.Any, v1.Protect{}))
		}
		source.act(v1.ActionStart)
		source.write(0, 0, 768<<10)
		source.write(1, 64<<10, 64<<10)
		test(t, source, standby)
	})
}

func newSide(t *testing.T, cluster bool) *side {
	s := &side{Installation: servertest.Install(t), t: t, pool: "main", rand: rand.New(rand.NewPCG(1, 2))}
	s.Network = servertest.NewNetwork()
	serve := func(c *server.Config) { c.Dial = s.dial }
	if cluster {
		rack := s.NewRack()
		rack.Serve = serve
		s.nodes, s.pool = rack.AddCluster(s.Installation, "a", "b", "c"), "tank"
	} else {
		s.disk = &powered{}
		s.disk.restore(make([]byte, 16<<20))
		s.Customize = func(h *node.Host) { h.Disks[0].Disk = s.disk }
		s.nodes = append(s.nodes, s.AddMember("a", serve))
	}
	s.c = s.nodes[0].As("ann")
	if cluster {
		_, err := s.c.Pools().Create(t.Context(), v1.NewClusterPool{Name: "tank", LUNs: []string{"east/1", "west/1"}, Copies: 1})
		require.NoError(t, err)
	}
	return s
}

// newSideOnLocalPool is a single node with the local pool tank.
func newSideOnLocalPool(t *testing.T) *side {
	s := &side{Installation: servertest.Install(t), t: t, pool: "tank", rand: rand.New(rand.NewPCG(1, 2))}
	s.Network = servertest.NewNetwork()
	s.Customize = func(h *node.Host) {
		h.Disks = append(h.Disks, hostdisk.Disk{Name: "nvme0n1", Driver: "nvme", Disk: ram.NewBytes(make([]byte, 64<<20), false)})
	}
	s.nodes = append(s.nodes, s.AddMember("a", func(c *server.Config) { c.Dial = s.dial }))
	s.c = s.nodes[0].As("ann")
	_, err := s.c.Pools().Create(t.Context(), v1.NewClusterPool{Name: "tank", LUNs: []string{"nvme0n1"}})
	require.NoError(t, err)
	return s
}

// storeToken stores a token of the other side as the secret far.
func (s *side) storeToken() {
	token, err := s.far.c.Node().NewToken(s.t.Context(), v1.NewToken{Role: v1.RoleExport})
	require.NoError(s.t, err)
	_, err = s.c.Secrets().Set(s.t.Context(), "far", token.Token)
	require.NoError(s.t, err)
}

func (s *side) settings() v1.ReplicaSettings {
	k, err := s.far.Keys.Node("a")
	require.NoError(s.t, err)
	x := v1.ReplicaSettings{
		CA: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: k.Authority.Raw})), Secret: "far", Pool: s.pool,
		Networks: map[string]string{"lan": "lan"}, AllowFiles: true, Every: 3600,
	}
	for _, n := range s.far.nodes {
		x.From = append(x.From, "https://far-"+n.Name)
	}
	return x
}

// add adds the replica db, and syncs it.
func (s *side) add() {
	s.t.Helper()
	s.set()
	s.sync()
}

func (s *side) finish(task v1.Task, err error) (string, error) {
	if err != nil {
		return "", err
	}
	err = s.c.Wait(s.t.Context(), task.ID, nil)
	task, _ = s.c.Tasks().Get(s.t.Context(), task.ID)
	return task.Result, err
}

// must returns the notes of an operation that has to succeed.
func (s *side) must(notes string, err error) string {
	s.t.Helper()
	require.NoError(s.t, err)
	return notes
}

func (s *side) trySync() (string, error) { return s.finish(s.c.Replicas().Sync(s.t.Context(), "db")) }

func (s *side) sync() (notes string) {
	s.t.Helper()
	return s.must(s.trySync())
}

func (s *side) resync() (notes string) {
	s.t.Helper()
	return s.must(s.finish(s.c.Replicas().Resync(s.t.Context(), "db")))
}

func (s *side) promote(p v1.PromoteReplica) (string, error) {
	return s.finish(s.c.Replicas().Promote(s.t.Context(), "db", p))
}

func (s *side) reverse(force bool) (string, error) {
	done, err := s.c.Replicas().Reverse(s.t.Context(), "db", v1.ReverseReplica{Settings: s.settings(), Force: force})
	return strings.Join(done.Warnings, "\n"), err
}

func (s *side) list() []v1.Replica {
	all, err := s.c.Replicas().List(s.t.Context())
	require.NoError(s.t, err)
	return all
}

func (s *side) volumes() (names []string) {
	all, err := s.c.Volumes().List(s.t.Context())
	require.NoError(s.t, err)
	for _, v := range all {
		if strings.HasPrefix(v.Name, s.pool+"/") {
			names = append(names, v.Name)
		}
	}
	return names
}

func (s *side) act(action string) {
	s.t.Helper()
	_, err := s.c.VMs().Act(s.t.Context(), "db", client.Any, action)
	require.NoError(s.t, err)
	if len(s.nodes) > 1 {
		time.Sleep(3 * time.Second)
	}
}

// nodeOf returns the node that has a VM.
func (s *side) nodeOf(name string) *servertest.Site {
	s.t.Helper()
	i := slices.IndexFunc(s.nodes, func(n *servertest.Site) bool {
		_, err := n.Node.VMs.Find(name)
		return err == nil
	})
	require.GreaterOrEqual(s.t, i, 0, "no node has the VM %s", name)
	return s.nodes[i]
}

// lose takes a node away.
func (s *side) lose(n *servertest.Site) {
	n.Fail()
	s.nodes = slices.DeleteFunc(slices.Clone(s.nodes), func(o *servertest.Site) bool { return o == n })
	s.c = s.nodes[0].As("ann")
}
