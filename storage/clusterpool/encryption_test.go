package clusterpool_test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/clusterpool/unlock"
	"ringo/storage/crypt/poolkey"
	"ringo/storage/pool"
)

const guestText = "text of a guest\n"

// vault is a bed whose pool is mirrored on x/1 and y/1, and whose nodes can store keys.
type vault struct {
	*bed
	recoveryKey string // empty for a plain pool
	stores      map[string]*pooltest.KeyStore
}

func inVault(t *testing.T, recoveryKey string, kinds []catalog.UnlockKind, f func(*vault)) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(2 * never) })
		luns := pooltest.Storage{"x/1": pooltest.NewLUN(pooltest.Standard, "x/1", lunSize), "y/1": pooltest.NewLUN(pooltest.Standard, "y/1", lunSize)}
		v := &vault{recoveryKey: recoveryKey, stores: map[string]*pooltest.KeyStore{"a": {}, "b": {}, "c": {}}}
		sources := func(node string) unlock.Sources { return unlock.Sources{Vault: unlock.NewVault(v.stores[node])} }
		v.bed = newBed(t, pooltest.Config{Open: luns.Open, Unlock: sources}, "a", "b", "c")
		v.luns = luns
		e, a := clusterpool.Encryption{RecoveryKey: recoveryKey}, v.nodes["a"]
		for _, kind := range kinds {
			e.Methods = append(e.Methods, unlock.Method{Kind: kind})
		}
		if recoveryKey == "" {
			require.NoError(t, a.CreatePool(t.Context(), "p", 2))
		} else {
			require.NoError(t, a.CreateEncryptedPool(t.Context(), "p", 2, e))
		}
		for _, name := range []string{"x/1", "y/1"} {
			v.setRules(name)
			require.NoError(t, a.AddLUN(t.Context(), "p", clusterpool.NewLUN{Name: name}))
		}
		time.Sleep(10 * time.Second)
		f(v)
	})
}

func inEncrypted(t *testing.T, f func(*vault), kinds ...catalog.UnlockKind) {
	inVault(t, poolkey.NewRecoveryKey(), kinds, f)
}

// outage cuts the power of all nodes, and starts some.
func (v *vault) outage(back ...string) {
	for _, name := range []string{"a", "b", "c"} {
		v.powerCut(name)
	}
	for _, name := range back {
		v.nodes[name] = v.Start(name, "")
	}
	time.Sleep(20 * time.Second)
}

func (b *bed) raw(lun string) []byte {
	data := make([]byte, lunSize)
	require.NoError(b, block.ReadAt(b.luns[lun].Inspect(), data, 0))
	return data
}

func TestRawLUNsOfAnEncryptedPoolHaveNoPlaintext(t *testing.T) {
	text := bytes.Repeat([]byte(guestText), 4096)
	found := false
	search := func(v *vault) {
		found = found || bytes.Contains(v.raw("x/1"), text[:15]) || bytes.Contains(v.raw("y/1"), text[:15])
	}
	writers := map[string]func(*vault){
		"a guest": func(v *vault) { require.NoError(v, block.WriteAt(v.create("a", "v"), text, 0)) },
		"an upload": func(v *vault) {
			require.NoError(v, v.pool("b").Import("v", uint64(len(text)), bytes.NewReader(text)))
		},
		"a staged upload": func(v *vault) {
			require.NoError(v, v.pool("b").Stage("v", uint64(len(text)), bytes.NewReader(text), func(block.Disk) error {
				search(v)
				return nil
			}))
		},
		"a checkpoint": func(v *vault) {
			require.NoError(v, v.pool("c").Keep("v@s.state", volumeSize, func(d block.Disk) error { return block.WriteAt(d, text, 0) }))
		},
		"a definition": func(v *vault) {
			require.NoError(v, v.pool("a").Create("v", volumeSize))
			d, err := v.pool("a").OpenForVM("v", haVM("v"), clusterpool.Definition{Text: guestText[:15]})
			require.NoError(v, err)
			require.NoError(v, d.Close())
		},
		"a definition of the cluster": func(v *vault) {
			require.NoError(v, v.pool("a").Create("v", volumeSize))
			v.nodes["b"].SetDefinitions(1, map[string]clusterpool.Definition{"p/v": {Text: guestText[:15]}})
			time.Sleep(time.Minute)
		},
	}
	for name, write := range writers {
		t.Run(name, func(t *testing.T) {
			for _, recoveryKey := range []string{"", poolkey.NewRecoveryKey()} {
				inVault(t, recoveryKey, nil, func(v *vault) {
					found = false
					write(v)
					search(v)
					require.Equal(v, recoveryKey == "", found)
				})
			}
		})
	}
}

func TestEncryptedVolumeMigratesFailsOverAndIsCloned(t *testing.T) {
	inEncrypted(t, func(v *vault) {
		onA := v.create("a", "v")
		v.put(onA, 0, 1)
		onB := v.arrive("b")
		v.put(onA, blockSize, 2)
		v.handOver(onA, onB, "b")
		v.expect(onB, blockSize, 2)
		v.put(onB, 2*blockSize, 3)
		v.powerCut("b")
		onC := v.failOver("c")
		for i := range uint64(4) {
			v.expect(onC, i*blockSize, byte(i+1)%4)
		}
		require.NoError(v, onC.Close())
		time.Sleep(time.Minute)
		require.NoError(v, v.pool("a").Seal("v"))
		require.NoError(v, v.pool("a").Copy("v", "clone", pool.CopyOptions{}))
		require.Equal(v, v.volume("v").ID, v.volume("clone").Base)
		clone := v.open("c", "clone")
		v.put(clone, 0, 9)
		v.expect(clone, 0, 9)
		v.expect(clone, blockSize, 2)
	})
}

func TestStaleCopyOfAnEncryptedVolumeIsSalvaged(t *testing.T) {
	inEncrypted(t, func(v *vault) {
		d := v.create("a", "v")
		v.put(d, 0, 1)
		v.luns["y/1"].SetPower(false)
		v.put(d, 0, 2)
		require.NoError(v, d.Close())
		v.luns["x/1"].SetPower(false)
		time.Sleep(time.Minute)
		v.luns["y/1"].SetPower(true)
		time.Sleep(time.Minute)
		require.NoError(v, v.pool("b").Salvage("v", "old", nil))
		v.expect(v.open("b", "old"), 0, 1)
	})
}

func TestLockedPoolIsRepairedAndEvacuatedButNotOpened(t *testing.T) {
	inEncrypted(t, func(v *vault) {
		d := v.create("a", "v")
		v.luns["y/1"].SetPower(false)
		v.put(d, 0, 2)
		var ciphertext []byte
		v.luns["x/1"].OnLanding(func(c *pooltest.Command) {
			if c.Op == block.Write && c.Length == blockSize && ciphertext == nil {
				ciphertext = bytes.Clone(c.Head())
			}
		})
		v.put(d, 0, 1)
		require.NoError(v, d.Close())
		time.Sleep(time.Minute)
		v.outage("a", "b")
		require.True(v, v.nodes["b"].Locked("p"))
		_, err := v.pool("b").OpenForVM("v", haVM("v"), clusterpool.Definition{})
		require.ErrorIs(v, err, clusterpool.ErrLocked)
		require.ErrorIs(v, err, clusterpool.ErrUnavailable)
		_, err = v.pool("b").OpenReadOnly("v")
		require.ErrorIs(v, err, clusterpool.ErrLocked)
		require.ErrorIs(v, v.pool("b").Create("w", volumeSize), clusterpool.ErrLocked)

		v.luns["y/1"].SetPower(true)
		v.awaitCopies(2)
		time.Sleep(time.Minute)
		require.NotZero(v, v.check("b").Compared)
		v.luns["x/1"].Corrupt(uint64(bytes.Index(v.raw("x/1"), ciphertext)), func(data []byte) { data[100] ^= 4 })
		v.scrub("b")
		for lun := range v.luns {
			require.True(v, bytes.Contains(v.raw(lun), ciphertext), "the scrub has repaired %s", lun)
		}

		v.luns["z/1"] = pooltest.NewLUN(pooltest.Standard, "z/1", lunSize)
		v.setRules("z/1")
		v.addSpare("z/1")
		require.NoError(v, v.nodes["a"].Evacuate(v.Context(), "p", "x/1"))
		v.await("the evacuation", 5*time.Minute, func() bool { return v.volume("v").HasCurrentLegIn("SAN z") && len(v.volume("v").Legs) == 2 })

		require.ErrorIs(v, v.nodes["a"].Unlock("p", poolkey.NewRecoveryKey()), poolkey.ErrWrong)
		require.ErrorIs(v, v.nodes["a"].Unlock("p", "a passphrase"), poolkey.ErrMalformed)
		require.NoError(v, v.nodes["a"].Unlock("p", v.recoveryKey))
		v.await("the key on b", 10*time.Second, func() bool { return !v.nodes["b"].Locked("p") })

		next := v.successor()
		require.NoError(v, next.nodes["n"].AdoptLUN(v.Context(), "p", clusterpool.NewLUN{Name: "z/1", RecoveryKey: v.recoveryKey}))
		a, err := next.nodes["n"].Adopt(v.Context(), "p", true)
		require.NoError(v, err)
		require.Equal(v, []string{"name: v"}, a.Definitions, "a locked node keeps the definition")
		next.expect(next.open("n", "v"), 0, 1)
	})
}

func TestUnlockMethodsAfterAnOutage(t *testing.T) {
	inEncrypted(t, func(v *vault) {
		ctx, locked := v.Context(), func() bool { return v.nodes["b"].Locked("p") }
		stored := func() string {
			text, _ := v.stores["b"].PoolSecrets()
			return string(text)
		}
		key := base64.StdEncoding.EncodeToString(v.nodes["b"].Keys().Key(v.state().Pools["p"].KeyID()).Bytes())
		require.Contains(v, stored(), key)
		v.outage("b")
		require.False(v, locked(), "its boot disk has the key")

		require.NoError(v, v.nodes["b"].AddUnlockMethod(ctx, "p", unlock.Method{Kind: catalog.Peers}))
		v.nodes["c"] = v.Start("c", "")
		time.Sleep(10 * time.Second)
		require.NoError(v, v.nodes["c"].RemoveUnlockMethod(ctx, "p", "boot-disk"))
		require.ErrorIs(v, v.nodes["c"].RemoveUnlockMethod(ctx, "p", "boot-disk"), catalog.ErrNotFound)
		time.Sleep(time.Second)
		require.NotContains(v, stored(), key)
		v.outage("b")
		require.True(v, locked(), "one share is not enough")
		require.Contains(v, v.nodes["b"].Keys().WhyLocked(v.state().Pools["p"].KeyID()), "node c")
		require.ErrorIs(v, v.nodes["b"].AddUnlockMethod(ctx, "p", unlock.Method{Kind: catalog.BootDisk}), clusterpool.ErrLocked)
		v.nodes["c"] = v.Start("c", "")
		v.await("the key from two shares", 10*time.Second, func() bool { return !locked() })

		require.NoError(v, v.nodes["b"].RemoveUnlockMethod(ctx, "p", "peers"))
		require.Equal(v, "{}", stored())
		require.NoError(v, v.nodes["b"].AddUnlockMethod(ctx, "p", unlock.Method{Kind: catalog.Passphrase, Passphrase: "correct horse"}))
		v.outage("b", "c")
		require.True(v, locked())
		require.NoError(v, v.nodes["b"].Unlock("p", "correct horse"))
		v.create("b", "v")

		state, err := json.Marshal(v.state())
		require.NoError(v, err)
		for _, secret := range []string{key, v.recoveryKey, "correct horse"} {
			require.NotContains(v, string(state)+strings.Join(v.logged(), "\n"), secret)
		}
	}, catalog.BootDisk)
}

func TestUnlockMethodsThatCannotWorkAreRefused(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{"x/1"}, func(b *bed) {
		for want, methods := range map[string][]unlock.Method{
			"no node.state":         {{Kind: catalog.BootDisk}},
			"12 to 512 characters":  {{Kind: catalog.Passphrase, Passphrase: "short"}},
			"takes no URL":          {{Kind: catalog.Peers, URL: "http://tang.example"}},
			"url: want http://HOST": {{Kind: catalog.Tang, URL: "tang.example"}},
			"want boot-disk":        {{Kind: "tpm"}},
		} {
			err := b.nodes["a"].CreateEncryptedPool(b.Context(), "q", 1, clusterpool.Encryption{RecoveryKey: poolkey.NewRecoveryKey(), Methods: methods})
			require.ErrorContains(b, err, want)
		}
		require.ErrorIs(b, b.nodes["a"].CreateEncryptedPool(b.Context(), "q", 1, clusterpool.Encryption{}), poolkey.ErrMalformed)
		require.Nil(b, b.state().Pools["q"])
		require.ErrorContains(b, b.nodes["a"].Unlock("p", "x"), "is not encrypted")
	})
}

func TestAdoptionNeedsTheRecoveryKeyBeforeItFences(t *testing.T) {
	long := make([]byte, slab.MaxDefinition)
	for i := range long {
		long[i] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/ !#$%'()*,-.:;=?@[]^_{|}~"[rand.N(89)]
	}
	inEncrypted(t, func(v *vault) {
		v.nodes["a"].SetDefinitions(1, map[string]clusterpool.Definition{"p/v": {Text: string(long), Identity: "ID"}})
		d := v.create("a", "v")
		next := newBed(v.T, pooltest.Config{ID: 0xc4, Open: v.luns.Open}, "n")
		n := next.nodes["n"]
		require.ErrorIs(v, n.AdoptLUN(v.Context(), "p", clusterpool.NewLUN{Name: "x/1"}), clusterpool.ErrNeedsRecoveryKey)
		require.ErrorIs(v, n.AdoptLUN(v.Context(), "p", clusterpool.NewLUN{Name: "x/1", RecoveryKey: poolkey.NewRecoveryKey()}), poolkey.ErrWrong)
		v.put(d, 0, 1)
		require.Equal(v, 2, v.volume("v").Count(catalog.Current))
		v.Close()
		require.NoError(v, n.AdoptLUN(v.Context(), "p", clusterpool.NewLUN{Name: "x/1", RecoveryKey: v.recoveryKey}))
		a, err := next.tryAdoption("p", false, "y/1")
		require.NoError(v, err)
		require.Equal(v, map[string]string{string(long): "ID"}, a.Identities)
		next.expect(next.open("n", "v"), 0, 1)
		require.EqualValues(v, 2, v.raw("x/1")[12], "the version, which earlier releases refuse")
	})
}

const goldenRecoveryKey = "APGXR6V-16N5GFB-MR9Q4JB-B4HMME2-W94GD4V-3J831VW-6WT3QTS-5E3NJ77"

// TestGoldenEncryptedPool adopts one LUN of a mirrored pool, with a volume and the definition of its VM.
func TestGoldenEncryptedPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(2 * never) })
		b := newBed(t, pooltest.Config{ID: 0xc4, Open: pooltest.Storage{"x/1": goldenLUN(t, "x/1", "pool-encrypted.gz")}.Open}, "n")
		require.NoError(t, b.nodes["n"].AdoptLUN(t.Context(), "p", clusterpool.NewLUN{Name: "x/1", RecoveryKey: goldenRecoveryKey}))
		a, err := b.tryAdoption("p", true)
		require.NoError(t, err)
		require.Equal(t, map[string]string{"name: v\n": "ID"}, a.Identities)
		d := b.open("n", "v")
		for i, want := range []byte{1, 2, 0} {
			b.expect(d, uint64(i)*blockSize, want)
		}
	})
}
