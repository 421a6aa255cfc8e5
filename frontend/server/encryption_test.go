package server_test

import (
	"bytes"
	"encoding/base64"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/devices/tpm/tpmtest"
	"ringo/frontend/server/servertest"
	"ringo/hv"
	"ringo/node"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/crypt/poolkey"
)

func encryption(kinds ...string) *v1.NewEncryption {
	e := &v1.NewEncryption{RecoveryKey: poolkey.NewRecoveryKey()}
	for _, kind := range kinds {
		e.Unlock = append(e.Unlock, v1.UnlockMethod{Kind: kind})
	}
	return e
}

// withAllDisks is withNVMe, and returns a search of all disks for a text, also in base64.
func withAllDisks(t *testing.T, i *servertest.Installation) func(text string) bool {
	withNVMe(i)
	var hosts []*node.Host
	add := i.Customize
	i.Customize = func(h *node.Host) {
		add(h)
		hosts = append(hosts, h)
	}
	return func(text string) bool {
		forms := []string{text}
		for shift := range 3 {
			forms = append(forms, base64.RawStdEncoding.EncodeToString([]byte(text[shift:][:(len(text)-shift)/3*3])))
		}
		var all []hostdisk.Disk
		for _, h := range hosts {
			all = append(all, h.Disks...)
		}
		return slices.ContainsFunc(all, func(d hostdisk.Disk) bool {
			data := make([]byte, d.Disk.Info().Size)
			require.NoError(t, block.ReadAt(d.Disk, data, 0))
			return slices.ContainsFunc(forms, func(form string) bool { return bytes.Contains(data, []byte(form)) })
		})
	}
}

const (
	guestsText   = "text that a guest has written..."
	guestsMemory = "0Kq7-zW3x_Jm9!Lp4@Ys8#Tb2$Vn6"
	tpmSection   = "tpm-nvtpm-nv" // of an NVRAM record, whose content is compressed
)

// startDesk runs a VM on the pool tank, whose guest writes to its disk, its memory and its TPM.
func startDesk(t *testing.T, s *servertest.Site) {
	c, ctx := s.As("ann"), t.Context()
	require.NoError(t, c.Volumes().Create(ctx, "tank/desk", mib))
	_, err := c.VMs().Create(ctx, v1.Definition{Name: "desk", Memory: 8 * mib, Firmware: "uefi", TPM: new(true), Disks: []v1.DefinedDisk{{Volume: "tank/desk"}}})
	require.NoError(t, err)
	_, err = c.VMs().Act(ctx, "desk", client.Any, "start")
	require.NoError(t, err)
	v := s.FindVM("desk")
	require.NoError(t, block.WriteAt(v.Backends().Disk(0), bytes.Repeat([]byte(guestsText), 16), 0))
	space, _, _ := v.Machine().(*hv.VM).Buses()
	require.NoError(t, space.WriteAt([]byte(guestsMemory), 4*mib))
	nodetest.AskTPM(t, s.Node, "desk", tpmtest.Write, "kept")
}

func TestRawDisksOfANodeHaveNothingOfAGuest(t *testing.T) {
	t.Run("plain", func(t *testing.T) { searchRawDisks(t, nil) })
	t.Run("encrypted", func(t *testing.T) { searchRawDisks(t, encryption(v1.UnlockBootDisk)) })
}

func searchRawDisks(t *testing.T, e *v1.NewEncryption) {
	onFakeClock(t, func(t *testing.T) {
		i, ctx := install(t), t.Context()
		found := withAllDisks(t, i)
		s := i.AddMember("a")
		c := s.As("ann")
		_, err := c.Pools().Create(ctx, v1.NewClusterPool{Name: "tank", LUNs: []string{"nvme0n1", "nvme1n1"}, Encryption: e})
		require.NoError(t, err)
		startDesk(t, s)
		completes(t, c)(c.VMs().Hibernate(ctx, "desk", client.Any))

		s.Fail()
		s.Boot(nil)
		_, err = s.As("ann").VMs().Act(ctx, "desk", client.Any, "start")
		require.NoError(t, err)
		time.Sleep(5 * time.Second)
		require.Equal(t, "kept", nodetest.AskTPM(t, s.Node, "desk", tpmtest.Read, ""))
		_, err = s.As("ann").VMs().Act(ctx, "desk", client.Any, "stop")
		require.NoError(t, err)
		_, err = s.As("ann").VMs().Act(ctx, "desk", client.Any, "start")
		require.NoError(t, err)
		space, _, _ := s.FindVM("desk").Machine().(*hv.VM).Buses()
		require.NoError(t, space.WriteAt([]byte(guestsMemory), 4*mib))
		completes(t, s.As("ann"))(s.As("ann").Snapshots().Take(ctx, "desk", v1.NewSnapshot{Name: "one"}))
		for _, text := range []string{guestsText, guestsMemory, tpmSection} {
			require.Equal(t, e == nil, found(text), text)
		}
	})
}

func TestEncryptedLocalPoolIsAdopted(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i, ctx, disks := install(t), t.Context(), []string{"nvme0n1"}
		withNVMe(i)
		s := i.Add("a") // without node.state, it is like a reinstalled node after each boot
		c := s.As("ann")
		for want, kind := range map[string]string{"no node.state": v1.UnlockBootDisk, "needs a cluster pool": v1.UnlockPeers} {
			_, err := c.Pools().Create(ctx, v1.NewClusterPool{Name: "tank", LUNs: disks, Encryption: encryption(kind)})
			require.ErrorContains(t, err, want)
		}
		e := encryption()
		_, err := c.Pools().Create(ctx, v1.NewClusterPool{Name: "tank", LUNs: disks, Encryption: e})
		require.NoError(t, err)
		require.NoError(t, c.Volumes().Create(ctx, "tank/web", mib))
		nodetest.Mark(t, s.Node, "tank/web", 7)
		for _, key := range []string{"", e.RecoveryKey} {
			s.Fail()
			s.Boot(nil)
			c = s.As("ann")
			result := completes(t, c)(c.Pools().Adopt(ctx, "old", v1.Adopt{LUNs: disks, RecoveryKey: key}))
			if key == "" {
				require.Contains(t, result, "encrypted and locked")
				require.True(t, hasProblem(t, c, "pool-locked", "pool old"))
				require.Equal(t, errcode.Locked, v1.CodeOf(c.Volumes().Create(ctx, "old/new", mib)))
			}
		}
		require.EqualValues(t, 7, nodetest.Mark(t, s.Node, "old/web", 0))
	})
}

func TestMigrationLeavesAnEncryptedPoolOnlyOnRequest(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i, ctx := install(t), t.Context()
		found := withAllDisks(t, i)
		a, b := i.AddMember("a"), i.AddMember("b")
		ca, cb := a.As("ann"), b.As("ann")
		for _, c := range []*client.Client{ca, cb} {
			_, err := c.Pools().Create(ctx, v1.NewClusterPool{Name: "tank", LUNs: []string{"nvme0n1"}, Encryption: encryption()})
			require.NoError(t, err)
		}
		a.FormCluster(b)
		startDesk(t, a)
		_, err := finish(t, ca)(ca.VMs().Migrate(ctx, "desk", client.Any, v1.Move{To: "b", Pools: v1.NamesOf("main")}))
		require.ErrorContains(t, err, "the pool main of this node is not")
		completes(t, ca)(ca.VMs().Migrate(ctx, "desk", client.Any, v1.Move{To: "b"}))
		require.Equal(t, "kept", nodetest.AskTPM(t, b.Node, "desk", tpmtest.Read, ""))
		require.False(t, found(guestsText) || found(tpmSection))
		completes(t, cb)(cb.VMs().Migrate(ctx, "desk", client.Any, v1.Move{To: "a", Pools: v1.NamesOf("main"), Decrypt: true}))
		require.Equal(t, []bool{true, true}, []bool{found(guestsText), found(tpmSection)})
	})
}

func TestPoolStaysWhileATPMNeedsItsKey(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i, ctx, e := install(t), t.Context(), encryption()
		withNVMe(i)
		s := i.AddMember("a")
		_, err := s.As("ann").Pools().Create(ctx, v1.NewClusterPool{Name: "tank", LUNs: []string{"nvme0n1"}, Encryption: e})
		require.NoError(t, err)
		startDesk(t, s)
		s.Fail()
		s.Boot(nil)
		c := s.As("ann")
		require.NoError(t, c.Do(ctx, http.MethodPatch, "/v1/vms/desk", client.Any, v1.VMPatch{Edits: []v1.Edit{{Op: "remove", Key: "disks"}}}, nil))
		require.NoError(t, c.Volumes().Delete(ctx, "tank/desk", client.Any))
		require.ErrorContains(t, c.Pools().Delete(ctx, "tank"), "TPM of VM desk")
		_, err = c.Pools().Unlock(ctx, "tank", v1.Unlock{Secret: e.RecoveryKey})
		require.NoError(t, err)
		time.Sleep(time.Minute)
		require.NoError(t, c.Pools().Delete(ctx, "tank"))
		_, err = c.VMs().Act(ctx, "desk", client.Any, "start")
		require.NoError(t, err)
		require.Equal(t, "kept", nodetest.AskTPM(t, s.Node, "desk", tpmtest.Read, ""))
	})
}

func TestClusterPoolStaysWhileATPMOnAnotherNodeNeedsItsKey(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i, ctx, e := install(t), t.Context(), encryption()
		withNVMe(i)
		a, b, c := i.AddMember("a"), i.AddMember("b"), i.AddMember("c")
		a.FormCluster(b, c)
		_, err := a.As("ann").Pools().Create(ctx, v1.NewClusterPool{Name: "tank", LUNs: []string{"a:nvme0n1"}, Encryption: e})
		require.NoError(t, err)
		time.Sleep(10 * time.Second)
		startDesk(t, b)
		for _, s := range []*servertest.Site{a, b, c} {
			s.Fail()
		}
		for _, s := range []*servertest.Site{a, b, c} {
			s.Boot(nil)
		}
		time.Sleep(time.Minute)
		ca, cb := a.As("ann"), b.As("ann")
		require.NoError(t, cb.Do(ctx, http.MethodPatch, "/v1/vms/desk", client.Any, v1.VMPatch{Edits: []v1.Edit{{Op: "remove", Key: "disks"}}}, nil))
		require.NoError(t, ca.Volumes().Delete(ctx, "tank/desk", client.Any))
		require.ErrorContains(t, ca.Pools().Delete(ctx, "tank"), "TPM of VM desk on node b")
		b.Fail()
		require.ErrorContains(t, ca.Pools().Delete(ctx, "tank"), "node b does not tell")

		b.Boot(nil)
		time.Sleep(time.Minute)
		_, err = ca.Pools().Unlock(ctx, "tank", v1.Unlock{Secret: e.RecoveryKey})
		require.NoError(t, err)
		_, err = b.As("ann").VMs().Act(ctx, "desk", client.Any, "start")
		require.NoError(t, err)
		time.Sleep(time.Minute)
		require.NoError(t, ca.Pools().Delete(ctx, "tank"))
		b.Fail()
		b.Boot(nil)
		_, err = b.As("ann").VMs().Act(ctx, "desk", client.Any, "start")
		require.NoError(t, err)
		require.Equal(t, "kept", nodetest.AskTPM(t, b.Node, "desk", tpmtest.Read, ""))
	})
}
