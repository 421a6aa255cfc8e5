package sitebench

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/control/backup/repository"
	"ringo/control/backup/target/targettest"
	"ringo/frontend/server/servertest"
	"ringo/node"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/iscsi/memtarget"
	"ringo/storage/ram"
	"ringo/testkit/zeroed"
)

const (
	flushTime = 5 * time.Millisecond
	roundTrip = 200 * time.Microsecond

	// Disks take memory only where they are written.
	stateSize = 64 << 20 // as on an installed node
	poolSize  = 4 << 30
	lunSize   = 8 << 40
	diskSize  = 50 << 30

	vmMemory       = 2 << 20
	snapshotsPerVM = 10
)

// site is a cluster whose nodes share the pool tank, with a copy on each of two SANs.
type site struct {
	*servertest.Installation
	t      *testing.T
	rack   *servertest.Rack
	disks  []*slowDisk // node.state and the pool of each node
	admins []*client.Client
	vms    []string
}

// slowDisk is a node's disk. It counts the bytes that are written.
type slowDisk struct {
	disktest.NVMe
	written atomic.Uint64
}

func (s *site) newDisk(size int) *slowDisk {
	d := &slowDisk{}
	d.Disk = ram.NewBytes(zeroed.Bytes(s.t, size), false)
	d.Speed, d.FlushTime = disktest.DesktopSSD, flushTime
	d.SetTimed(true)
	s.disks = append(s.disks, d)
	return d
}

// Submit implements block.Disk.
func (d *slowDisk) Submit(queue int, batch []*block.Request) {
	for _, r := range batch {
		if r.Op == block.Write {
			d.written.Add(r.Length)
		}
	}
	d.NVMe.Submit(queue, batch)
}

// onSite runs a test in simulated time, on a site without VMs.
func onSite(t *testing.T, nodes int, test func(*site)) { onSiteWith(t, nodes, lunSize, test) }

// onSmallLUNs is onSite for up to a few hundred volumes. LUNs stay mapped, and a process has addresses for only seven sites
// with large ones.
func onSmallLUNs(t *testing.T, nodes int, test func(*site)) { onSiteWith(t, nodes, lunSize/32, test) }

func onSiteWith(t *testing.T, nodes, lunSize int, test func(*site)) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(10 * time.Minute) }) // for the timeouts of idle connections
		s := &site{Installation: servertest.Install(t), t: t}
		s.Network, s.Memory, s.CPUs = servertest.NewNetwork(), 8<<30, 64
		s.Stateless, s.Settings = true, "state: sdb"
		s.Customize = func(h *node.Host) {
			h.Disks[0].Disk = s.newDisk(poolSize)
			h.Disks = append(h.Disks, hostdisk.Disk{Name: "sdb", Driver: "ram", Disk: s.newDisk(stateSize)})
		}
		s.rack = s.NewRack()
		s.rack.Serve = servertest.WithTarget(targettest.NewMemory())
		for _, target := range s.rack.Targets {
			serial := target.Unit.Serial
			target.Unit = memtarget.NewUnitOf(zeroed.Bytes(t, lunSize))
			target.Unit.Serial, target.FlushTime, target.Window = serial, flushTime, 128
		}
		s.DelayLinks(roundTrip / 2)
		s.addNodes(nodes)
		_, err := s.admins[0].Pools().Create(t.Context(), v1.NewClusterPool{Name: "tank", LUNs: []string{"east/1", "west/1"}, Copies: 2})
		require.NoError(t, err)
		test(s)
	})
}

func (s *site) addNodes(count int) {
	var names []string
	for i := range count {
		names = append(names, fmt.Sprintf("node%02d", i+1))
	}
	for _, n := range s.rack.AddCluster(s.Installation, names...) {
		s.admins = append(s.admins, n.As("ann"))
	}
	s.rack.DelaySANs(roundTrip / 2)
	for _, n := range s.rack.Nodes { // clients and nodes dial from one address
		host, _, _ := strings.Cut(n.Address, ":")
		s.Network.SetDelay("127.0.0.1", host, roundTrip/2)
	}
}

// addVMs makes running HA VMs with their snapshots through the API, on all nodes at once.
func (s *site) addVMs(perNode int) {
	first := len(s.vms)
	for i := range perNode * len(s.admins) {
		s.vms = append(s.vms, fmt.Sprintf("app-server-%04d", first+i))
	}
	s.onEachNode(func(node int, c *client.Client) {
		for i := first + node; i < len(s.vms); i += len(s.admins) {
			s.addVMWithSnapshots(c, s.vms[i], snapshotsPerVM)
		}
	})
}

// addVMsOn makes running HA VMs on one node, several at a time.
func (s *site) addVMsOn(node, count, snapshots int) {
	const atOnce = 8
	first, c := len(s.vms), s.admins[node]
	for i := range count {
		s.vms = append(s.vms, fmt.Sprintf("app-server-%04d", first+i))
	}
	var all sync.WaitGroup
	for worker := range atOnce {
		all.Go(func() {
			for i := first + worker; i < len(s.vms); i += atOnce {
				s.addVMWithSnapshots(c, s.vms[i], snapshots)
			}
		})
	}
	all.Wait()
	if s.t.Failed() {
		s.t.FailNow()
	}
}

func (s *site) addVMWithSnapshots(c *client.Client, name string, snapshots int) {
	s.addVM(c, name)
	for day := range snapshots {
		s.snapshot(c, name, fmt.Sprintf("daily-2701%02d-0000", day+1))
	}
}

func (s *site) onEachNode(f func(node int, c *client.Client)) {
	var all sync.WaitGroup
	for i, c := range s.admins {
		all.Go(func() { f(i, c) })
	}
	all.Wait()
	if s.t.Failed() {
		s.t.FailNow()
	}
}

func definitionOf(name string) v1.Definition {
	return v1.Definition{Name: name, Memory: vmMemory, Kernel: "talk", Tags: []string{"production"}, NICs: []v1.DefinedNIC{{Network: "lan"}}}
}

func (s *site) addVM(c *client.Client, name string) {
	ctx, d := s.t.Context(), definitionOf(name)
	d.Disks = []v1.DefinedDisk{{Volume: "tank/" + name}}
	require.NoError(s.t, c.Volumes().Create(ctx, d.Disks[0].Volume, diskSize))
	_, err := c.VMs().Create(ctx, d)
	require.NoError(s.t, err)
	s.act(c, name, v1.ActionStart)
	require.NoError(s.t, c.VMs().Protect(ctx, name, client.Any, v1.Protect{}))
}

func (s *site) act(c *client.Client, name, action string) {
	_, err := c.VMs().Act(s.t.Context(), name, client.Any, action)
	require.NoError(s.t, err)
}

func (s *site) snapshot(c *client.Client, vm, name string) {
	task, err := c.Snapshots().Take(s.t.Context(), vm, v1.NewSnapshot{Name: name, DisksOnly: true})
	require.NoError(s.t, err)
	require.NoError(s.t, c.Wait(s.t.Context(), task.ID, nil))
}

// addJob defines the nightly backup of all VMs.
func (s *site) addJob() {
	ctx, c := s.t.Context(), s.admins[0]
	key, err := repository.NewKey()
	require.NoError(s.t, err)
	for name, value := range map[string]string{"s3": servertest.TargetCredentials, "recovery-key": key} {
		_, err := c.Secrets().Set(ctx, name, value)
		require.NoError(s.t, err)
	}
	_, err = c.Backups().PutTarget(ctx, "offsite", v1.BackupTarget{URL: "s3://s3.example.com/bucket", Secret: "s3"})
	require.NoError(s.t, err)
	job := v1.BackupJob{Target: "offsite", Tags: []string{"production"}, At: []string{"23:00"}, KeepLast: 2}
	_, err = c.Backups().PutJob(ctx, "nightly", job)
	require.NoError(s.t, err)
	time.Sleep(15 * time.Second) // until all nodes have the job
}

// backUp runs the job for some VMs, or for all, and waits for their backups.
func (s *site) backUp(vms ...string) {
	ctx, c, began := s.t.Context(), s.admins[0], time.Now()
	time.Sleep(time.Second) // a backup's time is stored in seconds
	_, err := c.Backups().Run(ctx, "nightly", vms)
	require.NoError(s.t, err)
	want := len(vms)
	if want == 0 {
		want = len(s.vms)
	}
	for done := 0; done < want; {
		require.Less(s.t, time.Since(began), 8*time.Hour, "%d of %d backups are done", done, want)
		time.Sleep(10 * time.Second)
		all, err := c.Backups().Status(ctx)
		require.NoError(s.t, err)
		done = 0
		for _, x := range all {
			require.Empty(s.t, x.Error, x.VM)
			if x.VMID != "" && x.State == v1.BackupOK && x.Made.After(began) {
				done++
			}
		}
	}
}

// get fetches a path without decoding the answer, and returns its size.
func (s *site) get(c *client.Client, path string) int {
	var answer discarded
	require.NoError(s.t, c.Do(s.t.Context(), http.MethodGet, path, "", nil, &answer))
	require.Empty(s.t, c.Missing(), "nodes that %s lacks", path)
	return int(answer)
}

// discarded is the size of an answer.
type discarded int

// UnmarshalJSON implements json.Unmarshaler.
func (d *discarded) UnmarshalJSON(text []byte) error {
	*d = discarded(len(text))
	return nil
}
