package replica_test

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
	"ringo/machine/nvram"
	"ringo/node"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

const (
	page = 4096
	// definition is that of the VM db, for a pool.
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
	if s.c = s.nodes[0].As("ann"); cluster {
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

func (s *side) dial(ctx context.Context, network, address string) (net.Conn, error) {
	name, far := strings.CutPrefix(strings.TrimSuffix(address, ":443"), "far-")
	if !far {
		return s.Network.Dial(ctx, network, address)
	}
	i := slices.IndexFunc(s.far.nodes, func(n *servertest.Site) bool { return n.Name == name })
	if i < 0 || s.link.down.Load() {
		return nil, errCut
	}
	c, err := s.far.Network.Dial(ctx, network, s.far.nodes[i].Address)
	if err != nil {
		return nil, err
	}
	return &linkConn{c, &s.link}, nil
}

var errCut = errors.New("the link is cut")

// link counts the reads and bytes that come from the other side, and goes down at one of the reads.
type link struct {
	down, slow      atomic.Bool // slow: each read takes four seconds
	reads, received atomic.Int64
	cutAt           atomic.Int64 // 0: never
}

type linkConn struct {
	net.Conn
	link *link
}

func (c *linkConn) Read(p []byte) (int, error) {
	if c.link.slow.Load() {
		time.Sleep(4 * time.Second)
	}
	n, err := c.Conn.Read(p)
	if n > 0 && c.link.reads.Add(1) == c.link.cutAt.Load() {
		c.link.down.Store(true)
	}
	if c.link.down.Load() {
		return 0, errCut
	}
	c.link.received.Add(int64(n))
	return n, err
}

// powered is a disk that loses power at one of its flushes, and with it what was not flushed.
type powered struct {
	mu     sync.Mutex
	disk   *faulty.Disk
	left   int    // flushes until the cut; 0: there is none
	remain []byte // nil until the cut
	bad    uint64 // an offset that cannot be read until it is written; 0: there is none

	requests atomic.Int64
}

func (p *powered) restore(content []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.disk, p.left, p.remain = faulty.New(content, faulty.Options{}), 0, nil
}

func (p *powered) cutAt(flush int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.left = flush
}

func (p *powered) spoil(offset uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bad = offset
}

func (p *powered) afterCut() []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.remain
}

func (p *powered) Info() block.Info {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.disk.Info()
}

func (p *powered) Close() error { return nil }

func (p *powered) Submit(queue int, batch []*block.Request) {
	for _, r := range batch {
		p.requests.Add(1)
		p.mu.Lock()
		if r.Op == block.Flush && p.left > 0 {
			if p.left--; p.left == 0 {
				p.remain = p.disk.AfterCut()
			}
		}
		d, off, bad := p.disk, p.remain != nil, p.bad != 0 && p.bad-r.Offset < r.Length
		if bad && r.Op != block.Read {
			p.bad, bad = 0, false
		}
		p.mu.Unlock()
		if off {
			r.Finish(block.ErrGone, false)
		} else if bad {
			r.Finish(block.ErrMedium, false)
		} else {
			d.Submit(queue, []*block.Request{r})
		}
	}
}

// restartAfterCut restarts a single node if its disk has lost power, and reports whether it has.
func (s *side) restartAfterCut() bool {
	content := s.disk.afterCut()
	if s.disk.cutAt(0); content == nil {
		return false
	}
	s.restart(content, nil)
	return true
}

// restart restarts a single node with a content of its pool's disk, and with other tables unless they are nil.
func (s *side) restart(content, tables []byte) {
	n := s.nodes[0]
	n.Close()
	n.Member().Close()
	if store := n.Node.Config.Store(); tables != nil {
		store.SetTables(tables)
		require.NoError(s.t, store.Flush())
	}
	s.disk.restore(s.disk.disk.Content()) // for what the old node writes when it is closed
	require.NoError(s.t, n.Node.Close())
	s.disk.restore(content)
	n.Boot(nil)
	s.c = n.As("ann")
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

// write gives a range of a disk of the running VM db new random content.
func (s *side) write(number int, at, n uint64) {
	s.t.Helper()
	v := s.nodeOf("db").FindVM("db")
	data := make([]byte, n)
	for i := range data {
		data[i] = byte(s.rand.Uint32())
	}
	require.NoError(s.t, block.WriteAt(v.Backends().Disk(number), data, at))
	require.NoError(s.t, block.Sync(v.Backends().Disk(number)))
}

// setNVRAM gives the stopped VM db a TPM's state and UEFI variables.
func (s *side) setNVRAM(text string) {
	content, err := (&nvram.Record{Variables: append([]byte(text), make([]byte, nvram.VariablesSize-len(text))...), TPM: append([]byte(text), make([]byte, nvram.TPMSize-len(text))...)}).Encode()
	require.NoError(s.t, err)
	v := s.nodeOf("db").FindVM("db")
	require.NoError(s.t, v.NVRAM().Set(content))
}

// state is what a replica must have of a VM.
type state struct {
	disks          [][]byte
	variables, tpm []byte
	memory         uint64
}

func (a state) equal(b state) bool {
	return slices.EqualFunc(a.disks, b.disks, bytes.Equal) && bytes.Equal(a.variables, b.variables) && bytes.Equal(a.tpm, b.tpm) && a.memory == b.memory
}

// state reads a running VM.
func (s *side) state(name string) (x state) {
	s.t.Helper()
	v := s.nodeOf(name).FindVM(name)
	for i := range v.Definition().Disks {
		d := v.Backends().Disk(i)
		x.disks = append(x.disks, make([]byte, d.Info().Size))
		require.NoError(s.t, block.ReadAt(d, x.disks[i], 0))
	}
	content, err := v.NVRAM().Get()
	require.NoError(s.t, err)
	r, err := nvram.Decode(content)
	require.NoError(s.t, err)
	x.variables, x.tpm, x.memory = r.Variables, r.TPM, v.Definition().Memory
	return x
}

// replicated reads the replica db by a failover test.
func (s *side) replicated() state { return s.replicatedAt(0) }

func (s *side) replicatedAt(point int) state {
	s.t.Helper()
	s.must(s.finish(s.c.Replicas().Test(s.t.Context(), "db", v1.TestReplica{Point: point})))
	x := s.state("db-test")
	require.NoError(s.t, s.c.Replicas().EndTest(s.t.Context(), "db"))
	return x
}

// requireCurrent syncs, and compares the replica with the source's VM.
func (s *side) requireCurrent() (notes string) {
	s.t.Helper()
	notes = s.sync()
	require.True(s.t, s.far.state("db").equal(s.replicated()), "the replica differs from its source")
	return notes
}
