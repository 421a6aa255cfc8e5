package server_test

import (
	"bytes"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server/servertest"
)

// rack is the nodes a, b and c with storage for cluster pools, and an administrator's client for each.
type rack struct {
	*servertest.Rack
	t       *testing.T
	a, b, c *client.Client
}

// onRack runs a test on a fake clock. With LUNs, the cluster has the pool "tank" of them.
func onRack(t *testing.T, test func(*testing.T, *rack), luns ...string) {
	onFakeClock(t, func(t *testing.T) { test(t, newRack(t, install(t), luns...)) })
}

func newRack(t *testing.T, i *servertest.Installation, luns ...string) *rack {
	r := &rack{Rack: i.NewRack(), t: t}
	all := r.AddCluster(i, "a", "b", "c")
	r.a, r.b, r.c = all[0].As("ann"), all[1].As("ann"), all[2].As("ann")
	if len(luns) > 0 {
		_, err := r.a.Pools().Create(t.Context(), v1.NewClusterPool{Name: "tank", LUNs: luns})
		require.NoError(t, err)
	}
	return r
}

func (r *rack) pool(c *client.Client) v1.PoolDetails {
	r.t.Helper()
	p, err := c.Pools().Get(r.t.Context(), "tank")
	require.NoError(r.t, err)
	return p
}

func (r *rack) volume(c *client.Client, name string) v1.VolumeDetails {
	r.t.Helper()
	time.Sleep(100 * time.Millisecond) // the node may be behind the one that has changed it
	v, err := c.Volumes().Details(r.t.Context(), name)
	require.NoError(r.t, err)
	return v
}

// finish waits for a task.
func finish(t *testing.T, c *client.Client) func(v1.Task, error) (result string, err error) {
	return func(task v1.Task, err error) (string, error) {
		if err != nil {
			return "", err
		}
		err = c.Wait(t.Context(), task.ID, nil)
		task, _ = c.Tasks().Get(t.Context(), task.ID)
		return task.Result, err
	}
}

// completes is finish for a task that must succeed.
func completes(t *testing.T, c *client.Client) func(v1.Task, error) (result string) {
	return func(task v1.Task, err error) string {
		t.Helper()
		result, err := finish(t, c)(task, err)
		require.NoError(t, err)
		return result
	}
}

var poolData = bytes.Repeat([]byte("cluster pool 123"), 2*mib/16)

func (r *rack) upload(c *client.Client, name string) {
	r.t.Helper()
	require.NoError(r.t, c.Upload(r.t.Context(), name, bytes.NewReader(poolData), int64(len(poolData)), nil))
}

func (r *rack) requireContent(c *client.Client, name string) {
	r.t.Helper()
	time.Sleep(time.Second)
	f, err := os.Create(filepath.Join(r.t.TempDir(), "image"))
	require.NoError(r.t, err)
	defer f.Close()
	require.NoError(r.t, c.DownloadFile(r.t.Context(), name, f, nil))
	got, err := io.ReadAll(io.NewSectionReader(f, 0, int64(len(poolData))))
	require.NoError(r.t, err)
	require.True(r.t, bytes.Equal(poolData, got), name)
}

// protect defines the stopped HA VM db, on a volume.
func (r *rack) protect(c *client.Client, volume string) {
	r.t.Helper()
	d := v1.Definition{Name: "db", Memory: 8 << 20, Kernel: "talk", Disks: []v1.DefinedDisk{{Volume: volume}}}
	require.NoError(r.t, c.Do(r.t.Context(), http.MethodPost, "/v1/vms", "", d, nil))
	require.NoError(r.t, c.Do(r.t.Context(), http.MethodPost, "/v1/vms/db/protect", client.Any, v1.Protect{}, nil))
}

// act starts or stops db.
func (r *rack) act(action string) {
	r.t.Helper()
	require.NoError(r.t, r.a.Do(r.t.Context(), http.MethodPost, "/v1/vms/db/"+action, client.Any, nil, nil))
}

func TestClusterPoolIsMadeAndDeleted(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx, pools := t.Context(), r.a.Pools()
		require.Error(t, r.Nodes[2].Node.Pools.Apply(append(r.Nodes[2].Node.Config.Bundle().Pools, bundle.Pool{Name: "zoo", Device: "absent"})), "it is listed all the same")
		for _, c := range []struct {
			name, luns string
			copies     int
			status     int
			want       string
		}{
			{"main", "east/1", 0, http.StatusConflict, "ringo.yaml of node a has a pool main"},
			{"zoo", "east/1", 0, http.StatusConflict, "ringo.yaml of node c has a pool zoo"},
			{"a b", "east/1", 0, http.StatusUnprocessableEntity, "name:"},
			{"tank", "east/1", 2, http.StatusUnprocessableEntity, "copies:"},
			{"tank", "east/1", 4, http.StatusUnprocessableEntity, "copies"},
			{"tank", "", 0, http.StatusUnprocessableEntity, "luns"},
			{"tank", "east/1 east/1", 0, http.StatusUnprocessableEntity, "named twice"},
			{"tank", "east/1 data", 0, http.StatusUnprocessableEntity, "neither SAN/NUMBER nor NODE:DISK"},
			{"tank", "north/1", 0, http.StatusUnprocessableEntity, "north/1"},
			{"tank", "d:data", 0, http.StatusNotFound, "no node"},
			{"tank", "b:sda", 0, http.StatusConflict, "b:sda"},
			{"tank", "east/1 a:none", 0, http.StatusNotFound, "no such device: none"},
			{"tank", "east/1 b:none", 0, http.StatusNotFound, "b:none: no such device"},
			{"tank", "east/1 north/1", 0, http.StatusUnprocessableEntity, "north/1"},
			// Those have left east/1 empty.
			{"tank", "east/1 b:sda", 0, http.StatusConflict, "another attempt has to erase east/1"},
			{"tank", "east/1", 0, http.StatusConflict, "erase it"},
		} {
			_, err := pools.Create(ctx, v1.NewClusterPool{Name: c.name, LUNs: strings.Fields(c.luns), Copies: c.copies})
			require.Contains(t, refused(t, c.status, err).Found, c.want)
			_, err = pools.Get(ctx, "tank")
			refused(t, http.StatusNotFound, err)
		}
		p, err := pools.Create(ctx, v1.NewClusterPool{Name: "tank", LUNs: []string{"east/1", "B:data"}, Erase: true})
		require.NoError(t, err)
		require.Equal(t, []any{true, 2, "b:data,east/1", "east"}, []any{p.Cluster, p.Copies, p.Device, p.LUNs[1].Site})
		time.Sleep(time.Second) // b opens its disk
		stored, thaw, err := r.Nodes[1].Node.Config.Store().Freeze(ctx)
		require.NoError(t, err)
		thaw()
		require.Contains(t, string(stored.Text), "pooled:", "b remembers the name of its disk")
		require.NoError(t, r.b.Pools().Add(ctx, "tank", v1.AddLUN{LUN: "c:data"}))
		refused(t, http.StatusConflict, r.b.Pools().Add(ctx, "tank", v1.AddLUN{LUN: "east/1", Erase: true}))
		refused(t, http.StatusUnprocessableEntity, r.b.Pools().Add(ctx, "main", v1.AddLUN{LUN: "west/1"}))
		refused(t, http.StatusNotFound, r.b.Pools().Add(ctx, "none", v1.AddLUN{LUN: "west/1"}))
		refused(t, http.StatusForbidden, r.Nodes[0].As("oli").Pools().Delete(ctx, "tank"))
		refused(t, http.StatusConflict, r.b.Volumes().CreatePool(ctx, "tank", v1.NewPool{Erase: true}))
		list, err := r.b.Volumes().Pools(ctx)
		require.NoError(t, err)
		require.Equal(t, []any{"main", "b:data,c:data,east/1"}, []any{list[0].Name, list[1].Device})

		require.NoError(t, pools.Remove(ctx, "tank", "c:data"))
		refused(t, http.StatusNotFound, pools.Remove(ctx, "tank", "c:data"))
		r.upload(r.a, "tank/x")
		require.Contains(t, completes(t, r.c)(r.c.Pools().Check(ctx, "tank", v1.PoolCheck{Data: true})), "1 volumes checked, 0 problems")
		refused(t, http.StatusConflict, pools.Delete(ctx, "tank"))
		require.NoError(t, r.a.Volumes().Delete(ctx, "tank/x", client.Any))
		require.NoError(t, pools.Delete(ctx, "tank"))
		refused(t, http.StatusNotFound, pools.Delete(ctx, "tank"))
	})
}

func TestPoolCheckFindsDifferentCopies(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		r.upload(r.a, "tank/x")
		require.NoError(t, r.Targets["west"].Unit.View(func(data []byte) error {
			data[bytes.Index(data, poolData[:4096])]++
			return nil
		}))
		result, err := finish(t, r.b)(r.b.Pools().Check(t.Context(), "tank", v1.PoolCheck{Data: true}))
		refused(t, http.StatusInternalServerError, err)
		require.Contains(t, result, "volume x: ")
	}, "east/1", "west/1")
}

func TestClusterVolumesThroughAnyNode(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		r.upload(r.a, "tank/x")
		first := r.volume(r.a, "tank/x").Version
		r.requireContent(r.b, "tank/x")
		require.Equal(t, first, r.volume(r.c, "tank/x").Version, "a download can be resumed")
		require.NoError(t, r.c.Volumes().Resize(ctx, "tank/x", first, 4*mib))
		require.EqualValues(t, 4*mib, r.volume(r.b, "tank/x").Size)
		refused(t, http.StatusPreconditionFailed, r.b.Volumes().Delete(ctx, "tank/x", first))
		require.NoError(t, r.b.Volumes().Resize(ctx, "tank/x", client.Any, 3*mib))
		require.EqualValues(t, 3*mib, r.volume(r.c, "tank/x").Size)
		require.NoError(t, r.b.Volumes().Delete(ctx, "tank/x", r.volume(r.a, "tank/x").Version))
		time.Sleep(time.Second)
		trash, err := r.c.Volumes().Trash(ctx)
		require.NoError(t, err)
		require.NoError(t, r.c.Volumes().Restore(ctx, trash[0].ID, "tank/y"))
		r.requireContent(r.a, "tank/y")
		completes(t, r.b)(r.b.Volumes().Import(ctx, v1.Import{Volume: "tank/kernel", File: "talk", Format: v1.FormatRaw}))
		require.NotZero(t, r.volume(r.c, "tank/kernel").Used)

		r.protect(r.a, "tank/y")
		stopped := r.volume(r.b, "tank/y")
		require.Equal(t, []any{v1.NamesOf("db"), false, ""}, []any{stopped.UsedBy, stopped.InUse, stopped.Owner})
		r.act("start")
		defer r.act("stop")
		eventually(t, "db has its volume", func() bool { return r.volume(r.a, "tank/y").InUse })
		for _, c := range []*client.Client{r.a, r.b, r.c} {
			v := r.volume(c, "tank/y")
			require.Equal(t, []any{v1.NamesOf("db"), true, r.volume(r.a, "tank/y").Version}, []any{v.UsedBy, v.InUse, v.Version})
			require.NotEmpty(t, v.Owner)
			require.NotEqual(t, stopped.Version, v.Version)
			refused(t, http.StatusConflict, c.Volumes().Delete(ctx, "tank/y", client.Any))
		}
	}, "east/1", "west/1")
}

func TestTemplatesAndClones(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx, volumes := t.Context(), r.a.Volumes()
		r.upload(r.a, "tank/base")
		require.NoError(t, volumes.MakeTemplate(ctx, "tank/base", client.Any))
		for _, c := range []struct {
			from string
			to   v1.VolumeClone
			base string
		}{
			{"tank/base", v1.VolumeClone{Name: "tank/linked"}, "tank/base"},
			{"tank/base", v1.VolumeClone{Name: "tank/full", Full: true}, ""},
			{"tank/linked", v1.VolumeClone{Name: "main/local"}, ""},
			{"main/local", v1.VolumeClone{Name: "main/twin"}, ""},
			{"main/twin", v1.VolumeClone{Name: "tank/back"}, ""},
		} {
			completes(t, r.a)(volumes.Clone(ctx, c.from, c.to))
			require.Equal(t, c.base, r.volume(r.a, c.to.Name).Base)
			r.requireContent(r.a, c.to.Name)
		}
		base := r.volume(r.c, "tank/base")
		require.Equal(t, []any{true, []string{"tank/linked"}}, []any{base.Template, base.Clones})
		refused(t, http.StatusConflict, volumes.Delete(ctx, "tank/base", client.Any))
		_, err := volumes.Clone(ctx, "tank/base", v1.VolumeClone{Name: "tank/full"})
		refused(t, http.StatusConflict, err)
		_, err = volumes.Clone(ctx, "tank/none", v1.VolumeClone{Name: "tank/new"})
		refused(t, http.StatusNotFound, err)
		refused(t, http.StatusUnprocessableEntity, volumes.MakeTemplate(ctx, "tank/linked", client.Any))
		refused(t, http.StatusUnprocessableEntity, volumes.MakeTemplate(ctx, "main/local", client.Any))
		refused(t, http.StatusUnprocessableEntity, volumes.CreateWith(ctx, v1.NewVolume{Name: "main/two", Size: mib, Copies: 2}))
		refused(t, http.StatusUnprocessableEntity, volumes.SetCopies(ctx, "tank/full", client.Any, 2))
	}, "east/1")
}

func TestRoutesAndDegradedVolumes(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		r.upload(r.a, "tank/x")
		r.protect(r.a, "tank/x")
		r.act("start")
		defer r.act("stop")
		time.Sleep(2 * time.Minute)
		route := func(c *client.Client, lun, node int) v1.Route { return r.pool(c).LUNs[lun].Routes[node] }
		direct := route(r.b, 0, 1)
		require.NotNil(t, direct.IO)
		require.Equal(t, v1.Route{Node: "b", State: v1.RouteDirect, Paths: []v1.Path{{Portal: "10.1.0.2:3260", State: "active"}}, IO: direct.IO}, direct)

		feed := r.Nodes[2].Control.Events
		_, seen, _ := feed.Since(0)
		r.Disconnect("b", "east")
		eventually(t, "b is redirected", func() bool { return route(r.c, 0, 1).State == v1.RouteRedirected })
		own := route(r.b, 0, 1)
		require.Equal(t, []any{route(r.c, 0, 1).Via, "down"}, []any{own.Via, own.Paths[0].State})
		require.NotEmpty(t, own.Reason)
		time.Sleep(time.Second)
		events, _, _ := feed.Since(seen)
		var data []string
		for _, e := range events {
			data = append(data, string(e.Data()))
		}
		require.Subset(t, data, []string{`{"what":"pools"}`, `{"what":"volumes"}`})

		for _, node := range []string{"a", "b", "c"} {
			r.Disconnect(node, "west")
		}
		eventually(t, "x is degraded", func() bool { return r.pool(r.c).DegradedVolumes == 1 })
		eventually(t, "west has no route", func() bool {
			return !slices.ContainsFunc(r.pool(r.c).LUNs[1].Routes, func(r v1.Route) bool { return r.State != v1.RouteNone })
		})
		eventually(t, "the copy in west is stale", func() bool {
			return slices.ContainsFunc(r.pool(r.c).Degraded[0].Legs, func(c v1.Copy) bool { return c.State == "stale" && c.Site == "west" && c.LUNs[0] == "west/1" })
		})
		x := r.pool(r.c).Degraded[0]
		require.Equal(t, []any{"tank/x", 1, 2}, []any{x.Name, x.CurrentCopies, x.Copies})
		metrics := (&site{r.Nodes[1], t}).metricsPage()
		require.Subset(t, strings.Split(metrics, "\n"), []string{
			`ringo_pool_degraded_volumes{pool="tank"} 1`, `ringo_lun_route{pool="tank",lun="east/1",state="direct"} 0`,
			`ringo_lun_route{pool="tank",lun="east/1",state="redirected"} 1`, `ringo_lun_route{pool="tank",lun="west/1",state="none"} 1`,
		})
		for _, node := range []string{"a", "b", "c"} {
			r.Connect(node, "west")
		}
		eventually(t, "x is whole", func() bool { return len(r.pool(r.c).Degraded) == 0 })
	}, "east/1", "west/1")
}

func TestRouteOfASilentNodeIsOutdated(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		time.Sleep(5 * time.Second)
		r.Nodes[1].Close()
		routes := r.pool(r.a).LUNs[0].Routes
		require.Equal(t, v1.Route{Node: "b", State: v1.RouteDirect, Outdated: true}, routes[1])
		require.False(t, routes[2].Outdated)
	}, "east/1")
}

func TestSalvage(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx, volumes := t.Context(), r.a.Volumes()
		each := func(f func(node, san string), san string) {
			for _, node := range r.Nodes {
				f(node.Name, san)
			}
			time.Sleep(30 * time.Second)
		}
		r.upload(r.a, "tank/x")
		each(r.Disconnect, "west")
		require.NoError(t, volumes.Resize(ctx, "tank/x", client.Any, 4*mib)) // west misses it
		each(r.Disconnect, "east")
		each(r.Connect, "west")
		_, err := volumes.Salvage(ctx, "tank/x", "main/saved")
		refused(t, http.StatusUnprocessableEntity, err)
		completes(t, r.a)(volumes.Salvage(ctx, "tank/x", "tank/saved"))
		require.EqualValues(t, len(poolData), r.volume(r.b, "tank/saved").Size)
		r.requireContent(r.b, "tank/saved")
	}, "east/1", "west/1")
}

func TestOnlyCopyKeepsItsNodeUp(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		require.NoError(t, r.a.Volumes().CreateWith(ctx, v1.NewVolume{Name: "tank/x", Size: mib, Copies: 1}))
		holder, _, _ := strings.Cut(r.volume(r.b, "tank/x").Legs[0].LUNs[0], ":")
		c := r.c.On(holder)
		_, err := c.Node().Restart(ctx, client.Any)
		require.Contains(t, refused(t, http.StatusConflict, err).Found, "only current copy of tank/x")
		_, err = c.Node().PowerOff(ctx, client.Any)
		refused(t, http.StatusConflict, err)
		_, err = finish(t, c)(c.Cluster().Drain(ctx, v1.Drain{Check: true}))
		refused(t, http.StatusConflict, err)
		require.Contains(t, completes(t, c)(c.Cluster().Drain(ctx, v1.Drain{Check: true, Force: true})), "warning: a disk of node "+holder)
		task, err := c.Node().ForceRestart(ctx, client.Any)
		require.NoError(t, err)
		require.NoError(t, c.Tasks().Cancel(ctx, task.ID))

		require.NoError(t, r.c.Volumes().SetCopies(ctx, "tank/x", client.Any, 2))
		eventually(t, "x has two copies", func() bool { return r.volume(c, "tank/x").CurrentCopies == 2 })
		require.NotContains(t, completes(t, c)(c.Cluster().Drain(ctx, v1.Drain{Check: true})), "warning")
	}, "a:data", "b:data")
}

func TestPoolIsAdopted(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		r.upload(r.a, "tank/x")
		r.protect(r.a, "tank/x")
		r.act("start")
		eventually(t, "db has its volume", func() bool { return r.volume(r.a, "tank/x").InUse })
		time.Sleep(5 * time.Second)
		r.act("stop")

		heir := r.AddCluster(r.Nodes[0].Installation, "d")[0]
		d := heir.As("ann")
		_, err := finish(t, d)(d.Pools().Adopt(ctx, "saved", v1.Adopt{LUNs: []string{"east/1"}}))
		require.Contains(t, refused(t, http.StatusConflict, err).Found, "adopt its other LUNs too")
		result := completes(t, d)(d.Pools().Adopt(ctx, "saved", v1.Adopt{LUNs: []string{"east/1", "west/1"}}))
		require.Contains(t, result, "adopted, with 1 volume")
		require.Contains(t, result, "warning: VM db is not defined: its definition names the pool tank, but its volume tank/x is saved/x now")
		require.NotContains(t, result, "placement rules")
		r.requireContent(d, "saved/x")
		_, err = d.Pools().Adopt(ctx, "saved", v1.Adopt{LUNs: []string{"east/1"}})
		refused(t, http.StatusConflict, err)

		heir = r.AddCluster(heir.Installation, "e")[0]
		e := heir.As("ann")
		require.Regexp(t, "(?s)VM db: defined.*placement rules", completes(t, e)(e.Pools().Adopt(ctx, "tank", v1.Adopt{LUNs: []string{"east/1", "west/1"}})))
		require.Equal(t, v1.StateStopped, (&site{heir, t}).vm("db").State)
		require.Equal(t, v1.NamesOf("db"), r.volume(e, "tank/x").UsedBy)
	}, "east/1", "west/1")
}
