package nodesim

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/devices/tpm/tpmtest"
	"ringo/hv"
	"ringo/node/health"
	"ringo/node/nodetest"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/unlock"
	"ringo/storage/crypt/poolkey"
	"ringo/testkit/tangtest"
	"ringo/testkit/tier"
)

const passphrase = "correct horse battery"

// encryptionOf chooses the unlock method for a third of the seeds.
func encryptionOf(seed uint64) catalog.UnlockKind {
	return map[uint64]catalog.UnlockKind{2: catalog.BootDisk, 3: catalog.Peers}[seed%6]
}

func (w *world) createPool(l layout) error {
	pools := w.machines[0].pools()
	if l.unlock == "" {
		return pools.CreatePool(w.t.Context(), poolName, l.copies())
	}
	method := unlock.Method{Kind: l.unlock}
	w.recoveryKey = poolkey.NewRecoveryKey()
	if l.unlock == catalog.Passphrase {
		method.Passphrase = passphrase
	}
	return pools.CreateEncryptedPool(w.t.Context(), poolName, l.copies(), clusterpool.Encryption{RecoveryKey: w.recoveryKey, Methods: []unlock.Method{method}})
}

// contains also finds a text in base64, as node.state and the cluster log have binary values.
func contains(data []byte, text string) bool {
	for shift := range 3 {
		encoded := base64.RawStdEncoding.EncodeToString([]byte(text[shift:][:(len(text)-shift)/3*3]))
		if bytes.Contains(data, []byte(encoded)) {
			return true
		}
	}
	return bytes.Contains(data, []byte(text))
}

// search names the disks of all machines, and the arrays, that have a text.
func (w *world) search(text string) (found []string) {
	for _, m := range w.machines {
		for i, d := range m.disks {
			d.mu.Lock()
			if contains(d.data, text) {
				found = append(found, m.name+":"+[]string{"log", "state", "pool", "pool"}[i])
			}
			d.mu.Unlock()
		}
	}
	for i, target := range w.targets {
		_ = target.Unit.View(func(data []byte) error {
			if contains(data, text) {
				found = append(found, fmt.Sprint("array ", i))
			}
			return nil
		})
	}
	return found
}

// What the guests of the tests leave behind. An NVRAM record is compressed, so its section's name stands for it.
const (
	onDisk       = "text that a guest has written"
	inMemory     = "0Kq7-zW3x_Jm9!Lp4@Ys8#Tb2$Vn6"
	inDefinition = "text in the definition"
	inTPM        = "tpm-nvtpm-nv"
)

// leaveTraces has a running guest write to its disk, its memory and its TPM, and takes a snapshot.
func (g *guest) leaveTraces(snapshot string) {
	w, at := g.w, g.await(latency)
	v, err := at.boot.node.VMs.Find(g.name)
	require.NoError(w.t, err)
	require.NoError(w.t, block.WriteAt(v.Backends().Disk(0), append([]byte(onDisk), make([]byte, 512-len(onDisk))...), 0))
	space, _, _ := v.Machine().(*hv.VM).Buses()
	require.NoError(w.t, space.WriteAt([]byte(inMemory), 4*mib))
	g.askTPM(tpmtest.Write, snapshot)
	w.must(at.on, http.MethodPost, "/v1/vms/"+g.name+"/snapshots", v1.NewSnapshot{Name: snapshot})
}

func TestRawDisksOfAClusterHaveNothingOfAGuest(t *testing.T) {
	tier.Long(t)
	for _, method := range []catalog.UnlockKind{"", catalog.Passphrase} {
		scenario(t, layout{kind: ownDisks, nodes: 3, unlock: method}, func(t *testing.T, w *world) {
			const path = "/v1/vms/desk"
			a, g, d := w.machines[0], &guest{w: w, name: "desk"}, desk("desk")
			d.Notes = inDefinition
			require.NoError(t, a.pool().Create("desk", mib))
			w.must(a, http.MethodPost, "/v1/vms", d)
			w.must(a, http.MethodPost, path+"/start", nil)
			g.leaveTraces("local")
			w.must(a, http.MethodPost, path+"/move", v1.Move{To: "b"})
			b := w.machines[1]
			w.must(b, http.MethodPost, path+"/protect", v1.Protect{})
			g.leaveTraces("in-the-log")
			time.Sleep(130 * time.Second)
			require.NotZero(t, a.up.Load().member.VM("desk").NVRAM.Volume)
			g.leaveTraces("on-a-volume")
			w.must(b, http.MethodPost, path+"/hibernate", nil)
			w.must(b, http.MethodPost, path+"/start", nil)
			time.Sleep(5 * time.Second)
			require.Equal(t, "on-a-volume", g.askTPM(tpmtest.Read, ""))
			w.must(g.await(latency).on, http.MethodPost, path+"/stop", nil)
			time.Sleep(5 * time.Second)
			w.must(a, http.MethodPost, path+"/unprotect", nil)

			onPool := func(found []string) bool {
				return slices.ContainsFunc(found, func(s string) bool { return strings.HasSuffix(s, "pool") })
			}
			if method == "" { // the search finds each of them
				require.True(t, onPool(w.search(onDisk)) && onPool(w.search(inMemory)) && onPool(w.search(inDefinition)))
				require.Subset(t, w.search(inTPM), []string{"a:state", "c:log", "b:pool"})
				return
			}
			key := string(a.pools().Keys().Key(a.pools().State().Pools[poolName].KeyID()).Bytes())
			for _, text := range []string{onDisk, inMemory, inTPM, key, passphrase, w.recoveryKey} {
				require.Empty(t, w.search(text), "%q", text)
			}
			require.False(t, onPool(w.search(inDefinition)))
			w.must(a, http.MethodPost, path+"/start", nil)
			require.Equal(t, "on-a-volume", g.askTPM(tpmtest.Read, ""))
		})
	}
}

func (w *world) outage() {
	for _, m := range w.machines {
		m.cutPower()
	}
	for _, m := range w.machines {
		m.start()
	}
}

func (m *machine) reports(kind health.Kind) bool {
	return slices.ContainsFunc(m.up.Load().node.Problems(), func(p health.Problem) bool { return p.Kind == kind })
}

func (m *machine) get(path string) string {
	var text json.RawMessage
	require.NoError(m.w.t, m.api.Do(m.w.t.Context(), http.MethodGet, path, "", nil, &text))
	return string(text)
}

func TestVMsStartOnceTheirPoolIsUnlocked(t *testing.T) {
	tier.Long(t)
	scenario(t, layout{kind: twoArrays, nodes: 3, unlock: catalog.Passphrase}, func(t *testing.T, w *world) {
		const pool = "/v1/pools/" + poolName
		a, b := w.machines[0], w.machines[1]
		ha, local, d := w.protectedGuest(a, mirroredVM, 2), &guest{w: w, name: "desk"}, desk("desk")
		require.NoError(t, a.pool().Create("desk", mib))
		d.Autostart = true
		w.must(a, http.MethodPost, "/v1/vms", d)
		w.must(a, http.MethodPost, "/v1/vms/desk/start", nil)
		local.askTPM(tpmtest.Write, "kept")

		w.outage()
		time.Sleep(4 * time.Minute)
		require.Empty(t, slices.Concat(ha.running(), local.running()))
		require.True(t, a.reports(health.PoolLocked))
		require.False(t, a.reports(health.NVRAM))
		require.ErrorContains(t, w.ask(a, http.MethodPost, "/v1/vms/desk/start", nil), "ringoctl pool unlock")
		require.ErrorContains(t, w.ask(a, http.MethodDelete, "/v1/vms/desk", nil), "TPM would be discarded")
		require.ErrorContains(t, w.ask(b, http.MethodPost, pool+"/unlock", v1.Unlock{Secret: passphrase + "!"}), "neither the passphrase nor the recovery key")
		w.must(b, http.MethodPost, pool+"/unlock", v1.Unlock{Secret: passphrase})
		require.False(t, a.reports(health.PoolLocked))
		time.Sleep(time.Minute)
		w.mustWrite(failoverTime, ha)
		require.Equal(t, "kept", local.askTPM(tpmtest.Read, ""))

		w.must(b, http.MethodPost, pool+"/unlock", v1.Unlock{Secret: w.recoveryKey})
		w.must(b, http.MethodPost, pool+"/add-unlock", v1.UnlockMethod{Kind: v1.UnlockBootDisk})
		time.Sleep(time.Second)
		key := a.pools().Keys().Key(a.pools().State().Pools[poolName].KeyID()).Bytes()
		stored := base64.StdEncoding.EncodeToString(key)
		require.Equal(t, []string{"a:state", "b:state", "c:state"}, w.search(stored))
		w.outage()
		time.Sleep(30 * time.Second)
		w.mustWrite(failoverTime, ha)
		require.Len(t, local.running(), 1)

		var report strings.Builder
		require.NoError(t, b.api.Report(t.Context(), true, &report))
		told := report.String()
		for _, m := range w.machines {
			for _, boot := range m.boots {
				told += strings.Join(nodetest.Logged(boot.node), "\n")
			}
		}
		for _, path := range []string{"/v1/audit", "/v1/settings", "/v1/cluster/settings", "/v1/tasks", pool} {
			told += b.get(path)
		}
		require.Contains(t, told, "unlock-pool")
		for _, secret := range []string{string(key), fmt.Sprintf("%x", key), passphrase, w.recoveryKey} {
			require.False(t, contains([]byte(told), secret))
		}

		w.must(b, http.MethodPost, pool+"/remove-unlock", v1.RemoveUnlock{Method: v1.UnlockBootDisk})
		time.Sleep(time.Second)
		require.Empty(t, w.search(stored))
	})
}

func TestTangUnlocksAfterAnOutage(t *testing.T) {
	build, err := filepath.Abs("../../build")
	require.NoError(t, err)
	server := tangtest.New(t, build)
	scenario(t, layout{kind: oneArray, nodes: 2, witness: true, unlock: catalog.Passphrase}, func(t *testing.T, w *world) {
		const path, address = "/v1/pools/" + poolName + "/add-unlock", "10.0.0.200"
		serve := func() func() {
			host := w.net.PowerOn(address, latency)
			l := host.Listen(80)
			w.cleanup.Go(func() {
				for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
					server.ServeConn(conn)
				}
			})
			return func() { _ = l.Close() }
		}
		a, stop := w.machines[0], serve()
		g, method := w.protectedGuest(a, plainVM, 1), v1.UnlockMethod{Kind: v1.UnlockTang, URL: "http://" + address}
		require.ErrorContains(t, w.ask(a, http.MethodPost, path, method), "has the thumbprint "+server.Thumbprint)
		method.Thumbprint = server.Thumbprint
		w.must(a, http.MethodPost, path, method)
		stop()
		w.outage()
		time.Sleep(time.Minute)
		require.Empty(t, g.running())
		require.Contains(t, a.get("/v1/pools"), "it is locked: http://"+address)
		defer serve()()
		time.Sleep(time.Minute)
		w.mustWrite(failoverTime, g)

		server.Rotate()
		time.Sleep(10 * time.Minute) // until the first check after the start
		require.True(t, a.reports(health.UnlockMethod))
		require.Contains(t, a.get("/v1/pools/"+poolName), unlock.ErrRotated.Error())
		method.Thumbprint = server.Thumbprint
		w.must(a, http.MethodPost, path, method)
		require.False(t, a.reports(health.UnlockMethod))
	})
}

func TestEncryptedPoolIsAdoptedWithItsRecoveryKey(t *testing.T) {
	tier.Long(t)
	scenario(t, layout{kind: ownDisks, nodes: 3, unlock: catalog.Peers}, func(t *testing.T, w *world) {
		const path = "/v1/pools/" + poolName + "/adopt"
		a, g := w.machines[0], w.startDesk("desk", "adopted")
		w.replaceCluster(func() {})
		adoption := v1.Adopt{LUNs: []string{"b:sdd", "c:sdd", "a:sdd"}}
		require.ErrorContains(t, w.ask(a, http.MethodPost, path, adoption), "the recovery key is missing")
		adoption.RecoveryKey = w.recoveryKey
		w.must(a, http.MethodPost, path, adoption)
		require.Contains(t, a.get("/v1/tasks"), "only its recovery key unlocks")
		w.must(a, http.MethodPost, "/v1/vms/desk/start", nil)
		require.Equal(t, "adopted", g.askTPM(tpmtest.Read, ""))
	})
}

func TestDataLeavesAnEncryptedPoolOnlyOnRequest(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 2, witness: true, unlock: catalog.BootDisk}, func(t *testing.T, w *world) {
		const path = "/v1/vms/desk"
		a, g, d := w.machines[0], &guest{w: w, name: "desk"}, desk("desk")
		require.NoError(t, a.pool().Create("desk", mib))
		w.must(a, http.MethodPost, "/v1/volumes", v1.NewVolume{Name: "main/first", Size: mib})
		d.Disks = append([]v1.DefinedDisk{{Volume: "main/first"}}, d.Disks...)
		w.must(a, http.MethodPost, "/v1/vms", d)
		w.must(a, http.MethodPost, path+"/start", nil)
		g.leaveTraces("s")
		require.Empty(t, w.search(inMemory), "the checkpoint lies in the encrypted pool")
		w.must(a, http.MethodPost, path+"/stop", nil)
		requests := map[string]any{
			path + "/disks/1/move":          v1.DiskMove{Volume: "main/x"},
			path + "/move-storage":          v1.StorageMove{Pool: "main"},
			path + "/clone":                 v1.Clone{Name: "x", Pool: "main"},
			"/v1/volumes/shared/desk/clone": v1.VolumeClone{Name: "main/x"},
			"/v1/provision":                 v1.Provision{Name: "x", Template: "shared/desk", Pool: "main", Network: "none"},
		}
		for _, route := range slices.Sorted(maps.Keys(requests)) {
			require.ErrorContains(t, w.ask(a, http.MethodPost, route, requests[route]), "--decrypt", route)
		}
		require.ErrorContains(t, w.ask(a, http.MethodPost, path+"/disks/1/move", v1.DiskMove{SAN: "raw/1", Erase: true}), "--decrypt")
		require.Empty(t, w.search(inTPM))

		w.must(a, http.MethodPost, path+"/move-storage", v1.StorageMove{Pool: "main", DeleteSource: true, Decrypt: true})
		time.Sleep(20 * time.Second)
		w.must(a, http.MethodDelete, "/v1/pools/"+poolName, nil)
		a.cutPower()
		a.start()
		time.Sleep(10 * time.Second)
		w.must(a, http.MethodPost, path+"/start", nil)
		require.Equal(t, "s", nodetest.AskTPM(t, a.up.Load().node, "desk", tpmtest.Read, ""), "its TPM no longer needs the pool's key")
	})
}
