package server_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/storage/block"
)

// defineOn makes a stopped VM on node a, whose disk POOL/NAME has poolData.
func (r *rack) defineOn(pool, name string) {
	r.t.Helper()
	r.upload(r.a, pool+"/"+name)
	_, err := r.a.VMs().Define(r.t.Context(), v1.NewDefinition{Text: "{name: " + name + ", memory: 8M, kernel: talk, machine: ringo-3, disks: [{volume: " + pool + "/" + name + `}],
		nics: [{network: lan}], cloud-init: {hostname: golden, address: 10.0.0.9/24, gateway: 10.0.0.1}}`})
	require.NoError(r.t, err)
}

// convert asks node b.
func (r *rack) convert(name string, template bool) error {
	time.Sleep(time.Second) // it may be behind
	_, err := r.b.VMs().Convert(r.t.Context(), name, client.Any, template)
	return err
}

func (r *rack) definition(name string) v1.Definition {
	r.t.Helper()
	v, err := r.c.VMs().Get(r.t.Context(), name)
	require.NoError(r.t, err)
	return v.Definition
}

func (r *rack) volumeNames() (names []string) {
	r.t.Helper()
	all, err := r.a.Volumes().List(r.t.Context())
	require.NoError(r.t, err)
	for _, v := range all {
		names = append(names, v.Name)
	}
	return names
}

// export opens and closes a backup, and returns the sizes of its disks.
func (r *rack) export(name string, n v1.NewExport) (sizes []uint64) {
	r.t.Helper()
	x, err := r.a.Exports().Open(r.t.Context(), name, n)
	require.NoError(r.t, err)
	for _, d := range x.Disks {
		var got []byte
		require.NoError(r.t, r.a.Exports().Download(r.t.Context(), name, x.ID, d, 0, false, func(_, _ uint64, data []byte) error {
			got = append(got, data...)
			return nil
		}))
		require.True(r.t, string(poolData) == string(got))
		sizes = append(sizes, d.Size)
	}
	require.NoError(r.t, r.a.Exports().Close(r.t.Context(), name, x.ID))
	return sizes
}

func TestVMTemplates(t *testing.T) {
	for _, kind := range []string{"main", "tank", "tank with HA"} {
		pool, ha := kind[:4], len(kind) > 4
		t.Run(kind, func(t *testing.T) {
			onRack(t, func(t *testing.T, r *rack) {
				ctx := t.Context()
				r.defineOn(pool, "debian")
				if ha {
					require.NoError(t, r.a.VMs().Protect(ctx, "debian", client.Any, v1.Protect{}))
				}
				act := func(name, action string) error {
					_, err := r.c.VMs().Act(ctx, name, client.Any, action)
					time.Sleep(time.Second)
					return err
				}
				require.NoError(t, act("debian", v1.ActionStart))
				require.ErrorContains(t, r.convert("debian", true), "is on")
				require.NoError(t, act("debian", v1.ActionStop))
				completes(t, r.a)(r.a.Snapshots().Take(ctx, "debian", v1.NewSnapshot{Name: "old"}))
				require.ErrorContains(t, r.convert("debian", true), "has: old")
				require.NoError(t, r.a.Snapshots().Delete(ctx, "debian", "old"))
				r.export("debian", v1.NewExport{Owner: "abcd"})
				require.NoError(t, r.convert("debian", true))

				require.ErrorContains(t, act("debian", v1.ActionStart), "it is a template")
				_, err := r.a.Snapshots().Take(ctx, "debian", v1.NewSnapshot{Name: "s"})
				require.ErrorContains(t, err, "it is a template")
				require.ErrorContains(t, r.a.Volumes().Delete(ctx, pool+"/debian", client.Any), "a disk of the template debian")
				cluster, err := r.c.Cluster().Get(ctx)
				require.NoError(t, err)
				for _, v := range cluster.VMs {
					require.Equal(t, v.Name == "debian", v.Template)
				}

				n := v1.Provision{Name: "web1", Linked: true, Address: []string{"10.0.0.11/24"}, User: "ann", Tags: []string{"web"}, Protect: ha, Start: true}
				completes(t, r.b)(r.b.VMs().ProvisionFrom(ctx, "debian", n))
				completes(t, r.b)(r.b.VMs().ProvisionFrom(ctx, "debian", v1.Provision{Name: "web2"}))
				completes(t, r.b)(r.b.VMs().ProvisionFrom(ctx, "debian", v1.Provision{Name: "web3", Pool: "tank", Protect: true}))
				time.Sleep(time.Second)
				template, web1, web2 := r.definition("debian"), r.definition("web1"), r.definition("web2")
				require.Equal(t, v1.CloudInit{Hostname: "web1", User: "ann", Address: n.Address, Gateway: []string{"10.0.0.1"}}, *web1.CloudInit)
				require.Equal(t, v1.CloudInit{Hostname: "web2"}, *web2.CloudInit)
				require.True(t, web1.Autostart && !web1.Template)
				require.Len(t, map[string]bool{template.UUID: true, web1.UUID: true, web2.UUID: true, template.NICs[0].MAC: true, web1.NICs[0].MAC: true, web2.NICs[0].MAC: true}, 6)
				require.Empty(t, r.volume(r.a, pool+"/web2").Base)
				r.requireContent(r.a, pool+"/web2")
				r.requireContent(r.a, "tank/web3")
				for _, node := range r.Nodes {
					if v, err := node.Node.VMs.Find("web1"); err == nil {
						require.NoError(t, block.WriteAt(v.Backends().Disk(0), make([]byte, 4096), 0))
					}
				}
				require.Len(t, r.export("debian", v1.NewExport{Owner: "abcd"}), 1, "beside a linked clone that runs")

				if pool == "tank" {
					require.Equal(t, "tank/debian", r.volume(r.a, "tank/web1").Base)
					require.ErrorContains(t, r.convert("debian", false), "the linked clones tank/web1 need")
					kept, err := r.b.VMs().DeleteWithDisks(ctx, "debian", client.Any, v1.DeleteWithDisks{DryRun: true})
					require.NoError(t, err)
					require.Contains(t, kept[0].Kept, "tank/web1")
					require.NoError(t, act("web1", v1.ActionStop))
					_, err = r.b.VMs().DeleteWithDisks(ctx, "web1", client.Any, v1.DeleteWithDisks{})
					require.NoError(t, err)
				}
				require.NoError(t, r.convert("debian", false))
				require.NoError(t, act("debian", v1.ActionStart))
				v, err := r.c.VMs().Get(ctx, "debian")
				require.NoError(t, err)
				require.Equal(t, v1.StateRunning, v.State)
			}, "east/1")
		})
	}
}

func TestAFailedCloneOfATemplateLeavesNothing(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		r.defineOn("main", "debian")
		from := func(n v1.Provision) error {
			_, err := finish(t, r.b)(r.b.VMs().ProvisionFrom(ctx, "debian", n))
			return err
		}
		require.ErrorContains(t, from(v1.Provision{Name: "web", Linked: true}), "is no template")
		require.NoError(t, r.convert("debian", true))
		createOn(t, r.Nodes[2], "taken")
		before := r.volumeNames()
		require.ErrorContains(t, from(v1.Provision{Name: "taken"}), "it exists already on the node c")
		require.ErrorContains(t, from(v1.Provision{Name: "web", Linked: true, Pool: "tank"}), "lies in the pool of its template")
		require.ErrorContains(t, from(v1.Provision{Name: "web", Pool: "none"}), "there are: main, tank")
		noKernel := []v1.Edit{{Op: v1.EditRemove, Key: "kernel"}}
		require.ErrorContains(t, from(v1.Provision{Name: "web", Edits: noKernel, Start: true}), "is not created, since it does not start")
		require.Equal(t, before, r.volumeNames())
		_, err := r.a.VMs().Get(ctx, "web")
		refused(t, http.StatusNotFound, err)
	}, "east/1")
}

func TestCloneToAnotherPool(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		r.defineOn("main", "db")
		clone := func(of string, to v1.Clone) string {
			result := completes(t, r.b)(r.b.VMs().CloneWith(ctx, of, client.Any, to))
			r.requireContent(r.a, to.Pool+"/"+to.Name)
			return result
		}
		r.act(v1.ActionStart)
		require.Contains(t, clone("db", v1.Clone{Name: "running", Pool: "tank"}), "crash-consistent")
		r.act(v1.ActionPause)
		require.Contains(t, clone("db", v1.Clone{Name: "paused", Pool: "tank"}), "crash-consistent")
		require.NotContains(t, clone("paused", v1.Clone{Name: "back", Pool: "main"}), "crash-consistent")
		r.act(v1.ActionResume)
		completes(t, r.a)(r.a.Snapshots().Take(ctx, "db", v1.NewSnapshot{Name: "monday"}))
		require.NoError(t, block.WriteAt(r.db(0).Backends().Disk(0), make([]byte, 4096), 0))
		clone("db", v1.Clone{Name: "monday", Snapshot: "monday", Pool: "tank"})
		require.Len(t, r.export("db", v1.NewExport{Snapshot: "monday"}), 1)
		_, err := r.b.VMs().CloneWith(ctx, "db", client.Any, v1.Clone{Name: "x", Snapshot: "tuesday"})
		require.Contains(t, refused(t, http.StatusNotFound, err).Found, "there are: monday")
	}, "east/1")
}

func TestSnapshotsOfTheCluster(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		r.upload(r.a, "tank/db")
		r.protect(r.a, "tank/db")
		r.defineOn("main", "web")
		_, err := r.a.VMs().Act(ctx, "web", client.Any, v1.ActionStart)
		require.NoError(t, err)
		completes(t, r.a)(r.a.Snapshots().Take(ctx, "db", v1.NewSnapshot{Name: "first", Keep: 90}))
		time.Sleep(time.Second)
		completes(t, r.a)(r.a.Snapshots().Take(ctx, "web", v1.NewSnapshot{Name: "second", DisksOnly: true}))
		all, err := r.b.Snapshots().ListAll(ctx, true)
		require.NoError(t, err)
		require.Len(t, all, 2)
		require.Equal(t, []any{"db", "", false, 90 * time.Second}, []any{all[0].VM, all[0].Node, all[0].WasOn, all[0].Expires.Sub(all[0].Made)})
		require.Equal(t, []any{"web", "a", true, uint64(len(poolData))}, []any{all[1].VM, all[1].Node, all[1].WasOn, all[1].DiskData})
		require.Empty(t, r.b.Missing())

		r.Nodes[0].Fail()
		time.Sleep(3 * time.Minute)
		all, err = r.b.Snapshots().ListAll(ctx, true)
		require.NoError(t, err)
		require.Empty(t, all, "one has expired")
		require.Equal(t, "a", r.b.Missing())
	}, "east/1")
}

func TestRenameVolume(t *testing.T) {
	for _, pool := range []string{"main", "tank"} {
		t.Run(pool, func(t *testing.T) {
			onRack(t, func(t *testing.T, r *rack) {
				ctx := t.Context()
				rename := func(from, to string) error {
					time.Sleep(time.Second)
					_, err := r.a.Volumes().Rename(ctx, pool+"/"+from, client.Any, to)
					return err
				}
				r.defineOn(pool, "db")
				r.upload(r.a, pool+"/taken")
				if pool == "tank" {
					require.ErrorContains(t, func() error {
						_, err := r.b.Volumes().Rename(ctx, "tank/db", client.Any, "new")
						return err
					}(), "db on a")
					require.NoError(t, r.a.VMs().Protect(ctx, "db", client.Any, v1.Protect{}))
				}
				r.act(v1.ActionStart)
				require.ErrorContains(t, rename("db", "new"), "in use by db")
				r.act(v1.ActionStop)
				time.Sleep(time.Second)
				completes(t, r.a)(r.a.Snapshots().Take(ctx, "db", v1.NewSnapshot{Name: "old"}))
				require.ErrorContains(t, rename("db", "new"), "the snapshot old of VM db")
				require.NoError(t, r.a.Snapshots().Delete(ctx, "db", "old"))
				for to, want := range map[string]string{"taken": pool + "/taken", "other/new": "within its pool", "a@b": "expected at most"} {
					require.ErrorContains(t, rename("db", to), want)
				}
				r.export("db", v1.NewExport{Owner: "abcd"})
				require.NoError(t, rename("db", "new"))
				require.NotContains(t, strings.Join(r.volumeNames(), " "), "db")
				time.Sleep(time.Second)
				disk := r.definition("db").Disks[0]
				require.Equal(t, []string{pool + "/new", "db"}, []string{disk.Volume, disk.Serial})

				// What a failure after the first step leaves.
				p, _, err := r.Nodes[0].Node.Pools.Volume(pool + "/new")
				require.NoError(t, err)
				require.NoError(t, p.RenameWithSnapshots("new", "newer"))
				require.NoError(t, rename("new", pool+"/newer"))
				r.requireContent(r.a, pool+"/newer")
				r.act(v1.ActionStart)
			}, "east/1")
		})
	}
}

func TestAnUploadedISOKeepsItsName(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		for file, want := range map[string]string{"": "web-iso", "Win 11 (x64).ISO": "Win-11-x64.iso", "debian-13.1.iso.xz": "debian-13.1.iso", "taken.iso": "taken-2.iso"} {
			_ = r.a.Do(t.Context(), http.MethodPost, "/v1/volumes", "", v1.NewVolume{Name: "main/taken.iso", Size: mib}, nil) // once
			plan, err := r.a.VMs().CheckProvision(t.Context(), v1.Provision{Name: "web", Memory: 64 * mib, Upload: v1.UploadISO, FileName: file})
			require.NoError(t, err)
			require.Equal(t, "main/"+want, plan.Upload)
		}
	})
}

func TestATemplateMoves(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		r.defineOn("main", "debian")
		require.NoError(t, r.convert("debian", true))
		completes(t, r.a)(r.a.VMs().MoveStorage(ctx, "debian", client.Any, v1.StorageMove{Pool: "tank"}))
		completes(t, r.a)(r.a.VMs().ProvisionFrom(ctx, "debian", v1.Provision{Name: "web", Linked: true, Start: true}))
		completes(t, r.a)(r.a.VMs().Migrate(ctx, "debian", client.Any, v1.Move{To: "b"}))
		time.Sleep(time.Second)
		completes(t, r.c)(r.c.VMs().ProvisionFrom(ctx, "debian", v1.Provision{Name: "web2", Linked: true}))
		require.True(t, r.definition("debian").Template)
		require.Equal(t, "tank/debian", r.volume(r.a, "tank/web2").Base)
		r.requireContent(r.b, "tank/web2")
	}, "east/1")
}
