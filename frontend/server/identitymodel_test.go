package server_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/internal/release"
	"ringo/testkit/tier"
)

// identityNames are few, so that VMs often get a name that another has, or has had.
var identityNames = []string{"db", "web", "mail"}

// identityVM is what has to stay with one ID.
type identityVM struct {
	id, name  string
	node      int
	owned     bool // by oli
	deleted   bool
	snapshots []string
	backups   []string
}

func (v *identityVM) selector() string { return "id:" + v.id }

// identityModel changes the VMs of two nodes at random. The second node joins the first one's cluster on the way.
type identityModel struct {
	*backupLab
	rand    *rand.Rand
	admins  []*client.Client // by node
	vms     []*identityVM    // also the deleted ones
	orphans map[string]int   // how many snapshots of each name the deleted VMs have left
	joined  bool
	volumes int
}

func TestEachSnapshotBackupAndRightBelongsToOneVM(t *testing.T) {
	for seed := range tier.Pick[uint64](2, 30, 300) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			onBackupLab(t, release.Newest, []string{"a"}, func(t *testing.T, l *backupLab) {
				l.nodes = append(l.nodes, l.add("b"))
				m := &identityModel{backupLab: l, rand: rand.New(rand.NewPCG(seed, 1)), admins: []*client.Client{l.admin, l.nodes[1].As("ann")}}
				m.orphans = map[string]int{}
				m.play(40)
			})
		})
	}
}

func (m *identityModel) play(steps int) {
	m.nodes[0].FormCluster()
	time.Sleep(15 * time.Second)
	offsite := v1.BackupTarget{URL: "s3://s3.example.com/bucket", Secret: "s3"}
	require.NoError(m.t, m.admin.Do(m.t.Context(), http.MethodPut, "/v1/backup-targets/offsite", "", offsite, nil), "now for the cluster")
	job := v1.BackupJob{Target: "offsite", Tags: []string{"saved"}, At: []string{"12:00"}, Settings: new(false)}
	_, err := m.admin.Backups().PutJob(m.t.Context(), "nightly", job)
	require.NoError(m.t, err)

	changes := []func(*identityVM){m.snapshot, m.snapshot, m.renameVM, m.renameVM, m.deleteVM, m.backUp, m.restoreAny, m.restoreAny}
	for step := range steps {
		switch living := m.living(); {
		case step == steps/2:
			m.join()
		case len(living) == 0 || m.rand.IntN(4) == 0:
			m.create()
		default:
			oneOf(m.rand, changes)(oneOf(m.rand, living))
		}
		time.Sleep(2 * time.Second)
		m.check()
	}
}

func oneOf[T any](r *rand.Rand, all []T) T { return all[r.IntN(len(all))] }

func (m *identityModel) living() []*identityVM {
	return slices.DeleteFunc(slices.Clone(m.vms), func(v *identityVM) bool { return v.deleted })
}

// together reports whether two nodes are the same, or in one cluster.
func (m *identityModel) together(node, other int) bool { return m.joined || node == other }

func (m *identityModel) isTaken(node int, name string) bool {
	return slices.ContainsFunc(m.living(), func(v *identityVM) bool { return v.name == name && m.together(v.node, node) })
}

// addNew adds a VM that must have a new ID.
func (m *identityModel) addNew(node int, name string, owned bool) {
	v, err := m.admins[node].VMs().Get(m.t.Context(), name)
	require.NoError(m.t, err)
	require.False(m.t, slices.ContainsFunc(m.vms, func(old *identityVM) bool { return old.id == v.ID }))
	m.vms = append(m.vms, &identityVM{id: v.ID, name: name, node: node, owned: owned})
}

func (m *identityModel) create() {
	node, name, owned := m.rand.IntN(2), oneOf(m.rand, identityNames), m.rand.IntN(2) == 0
	m.t.Logf("create %s on node %d", name, node)
	m.volumes++
	volume := v1.NewVolume{Name: fmt.Sprint("main/v", m.volumes), Size: 64 << 10}
	require.NoError(m.t, m.admins[node].Do(m.t.Context(), http.MethodPost, "/v1/volumes", "", volume, nil))
	tags := "saved"
	if owned {
		tags += ", lab"
	}
	text := fmt.Sprintf("{name: %s, memory: 8M, kernel: talk, tags: [%s], disks: [{volume: %s}]}", name, tags, volume.Name)
	_, err := m.admins[node].VMs().Define(m.t.Context(), v1.NewDefinition{Text: text})
	if m.isTaken(node, name) {
		require.Equal(m.t, errcode.Exists, v1.CodeOf(err), err)
		return
	}
	require.NoError(m.t, err)
	m.addNew(node, name, owned)
}

// deleteVM may leave the VM's disks and snapshots behind, but only if no restore can bring the VM back to them.
func (m *identityModel) deleteVM(v *identityVM) {
	m.t.Logf("delete %s on node %d", v.name, v.node)
	vms := m.admins[v.node].VMs()
	if len(v.backups) == 0 {
		require.NoError(m.t, vms.Delete(m.t.Context(), v.name, client.Any))
		for _, name := range v.snapshots {
			m.orphans[name]++
		}
	} else {
		_, err := vms.DeleteWithDisks(m.t.Context(), v.name, client.Any, v1.DeleteWithDisks{Snapshots: true})
		require.NoError(m.t, err)
	}
	v.deleted, v.snapshots = true, nil
}

func (m *identityModel) renameVM(v *identityVM) {
	c, to := m.admins[v.node], oneOf(m.rand, identityNames)
	m.t.Logf("rename %s on node %d to %s", v.name, v.node, to)
	task, err := c.VMs().Rename(m.t.Context(), v.name, client.Any, to)
	if m.isTaken(v.node, to) {
		require.Equal(m.t, errcode.Exists, v1.CodeOf(err), err)
		return
	}
	completes(m.t, c)(task, err)
	v.name = to
}

// snapshot takes a snapshot, or deletes the one that has its name.
func (m *identityModel) snapshot(v *identityVM) {
	c, name := m.admins[v.node], oneOf(m.rand, []string{"early", "late"})
	m.t.Logf("snapshot %s of %s on node %d, which has %v", name, v.name, v.node, v.snapshots)
	if i := slices.Index(v.snapshots, name); i >= 0 {
		require.NoError(m.t, c.Snapshots().Delete(m.t.Context(), v.name, name))
		v.snapshots = slices.Delete(v.snapshots, i, i+1)
		return
	}
	task, err := c.Snapshots().Take(m.t.Context(), v.name, v1.NewSnapshot{Name: name})
	for ; v1.CodeOf(err) == errcode.InUse; m.orphans[name]-- { // an orphan keeps its name until it is deleted
		require.Positive(m.t, m.orphans[name], err)
		require.NoError(m.t, c.Snapshots().Delete(m.t.Context(), v.name, name))
		task, err = c.Snapshots().Take(m.t.Context(), v.name, v1.NewSnapshot{Name: name})
	}
	completes(m.t, c)(task, err)
	v.snapshots = append(v.snapshots, name)
}

// backUp runs the job, which gives each VM of the cluster one new backup.
func (m *identityModel) backUp(*identityVM) {
	saved := slices.DeleteFunc(m.living(), func(v *identityVM) bool { return !m.together(v.node, 0) })
	if len(saved) == 0 {
		return
	}
	m.t.Log("back up")
	time.Sleep(15 * time.Second)
	_, err := m.admin.Backups().Run(m.t.Context(), "nightly", nil)
	require.NoError(m.t, err)
	time.Sleep(30 * time.Second)
	status, err := m.admin.Backups().Status(m.t.Context())
	require.NoError(m.t, err)
	for _, v := range saved {
		all := m.backupsOf(m.admins[v.node], v.name)
		require.Len(m.t, all, len(v.backups)+1, "%s: %+v", v.name, status)
		require.Equal(m.t, v.id, all[0].VMID)
		v.backups = append(v.backups, all[0].ID)
	}
}

// restoreAny restores any backup on the first node. A deleted VM gets its ID back, and a living one gets a stranger.
func (m *identityModel) restoreAny(*identityVM) {
	saved := slices.DeleteFunc(slices.Clone(m.vms), func(v *identityVM) bool { return len(v.backups) == 0 })
	free := slices.DeleteFunc(slices.Clone(identityNames), func(name string) bool { return m.isTaken(0, name) })
	if len(saved) == 0 || len(free) == 0 {
		return
	}
	v := oneOf(m.rand, saved)
	q := v1.TargetRestore{Backup: oneOf(m.rand, v.backups), Name: oneOf(m.rand, free)}
	m.t.Logf("restore %s as %s; the original is deleted: %v", q.Backup, q.Name, v.deleted)
	if !v.deleted {
		m.restore(q)
		m.addNew(0, q.Name, v.owned)
		return
	}
	q.NewIdentity = new(false)
	m.restore(q)
	v.deleted, v.name, v.node = false, q.Name, 0
}

func (m *identityModel) join() {
	m.t.Log("join")
	require.NoError(m.t, m.admins[1].Cluster().Join(m.t.Context(), m.nodes[0].Address))
	time.Sleep(15 * time.Second)
	m.joined = true
}

// check compares each VM with the model. It asks the first node by the ID, if that node can know the VM.
func (m *identityModel) check() {
	t, ctx := m.t, m.t.Context()
	for _, v := range m.vms {
		known, c := m.together(v.node, 0), m.admins[v.node]
		if known {
			c = m.admin
		}
		x, err := c.VMs().Get(ctx, v.selector())
		if v.deleted {
			require.Equal(t, errcode.NoVM, v1.CodeOf(err))
			continue
		}
		require.NoError(t, err)
		require.Equal(t, v.name, x.Name)

		snapshots, err := c.Snapshots().List(ctx, v.selector())
		require.NoError(t, err)
		var names []string
		for _, s := range snapshots {
			if s.Problem == "" && !strings.Contains(s.Name, "+") {
				names = append(names, s.Name)
			}
		}
		require.ElementsMatch(t, v.snapshots, names, v.name)
		if !known {
			continue
		}

		backups, err := m.owner.VMs().Backups(ctx, v.selector())
		if v.owned {
			require.NoError(t, err)
		} else {
			refused(t, http.StatusForbidden, err)
			backups = m.backupsOf(c, v.selector())
		}
		var ids []string
		for _, b := range backups {
			ids = append(ids, b.ID)
		}
		require.ElementsMatch(t, v.backups, ids, v.name)
	}
}
