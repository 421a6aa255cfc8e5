package reference

import (
	"bytes"
	"compress/gzip"
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"math/big"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/tpm"
	"ringo/machine/nvram"
	"ringo/testkit/tier"
)

func extend7(what string) []byte {
	digest := sha256.Sum256([]byte(what))
	return authorized(ccPCRExtend, 7, uint32(1), algSHA256, digest[:])
}

// seal makes a persistent parent, and returns the command that loads a secret which is bound to PCR 7.
func (c *chip) seal(secret string) (load []byte) {
	c.do(create(ccCreatePrimary, owner, "", eccParent))
	c.do(inSession(ccEvictControl, pack(owner, transient), password, 0, persistent))
	c.do(plain(ccFlushContext, transient))
	c.do(startSession(3, algNull))
	c.do(plain(ccPolicyPCR, policySession, sized(), pcr7))
	policy := c.do(plain(ccPolicyGetDigest, policySession))
	c.do(plain(ccFlushContext, policySession))
	private, rest := cut(c.do(create(ccCreate, persistent, secret, pack(algKeyedHash, algSHA256, fixed, policy, algNull, sized())))[4:])
	public, _ := cut(rest)
	return authorized(ccLoad, persistent, sized(private), sized(public))
}

func (c *chip) unseal(load []byte) (response []byte) {
	handle := binary.BigEndian.Uint32(c.do(load))
	c.do(startSession(1, algNull))
	c.do(plain(ccPolicyPCR, policySession, sized(), pcr7))
	return c.send(inSession(ccUnseal, pack(handle), policySession, 0))
}

func TestSealedSecretOutlastsPowerCuts(t *testing.T) {
	c := newChip(t, nil)
	c.do(extend7("Secure Boot is on"))
	load := c.seal("the disk's key")
	for range 5 { // more than the reference's default allows
		c = newChip(t, c.state.NV)
		c.do(extend7("Secure Boot is on"))
		require.Contains(t, string(c.unseal(load)), "the disk's key")
	}
	c = newChip(t, c.state.NV)
	c.do(extend7("Secure Boot is off"))
	require.Equal(t, rcPolicyFail, code(c.unseal(load)))

	other := newChip(t, nil)
	other.seal("another key")
	require.Equal(t, rcIntegrity, code(other.send(load)))
}

func readGolden(t *testing.T, name string) []byte {
	f, err := os.Open("testdata/" + name + ".gz")
	require.NoError(t, err)
	defer f.Close()
	z, err := gzip.NewReader(f)
	require.NoError(t, err)
	b, err := io.ReadAll(z)
	require.NoError(t, err)
	return b
}

// TestGoldenTPM: every later build must derive the same keys from stored seeds, open what was sealed,
// and continue a running TPM. This one has a persistent key, and a sequence that has hashed "before".
func TestGoldenTPM(t *testing.T) {
	c := newChip(t, readGolden(t, "nv-1"))
	digest := func(public []byte) string { return fmt.Sprintf("%.8x", sha256.Sum256(public)) }
	require.Equal(t, "59d8c0b7461e119e", digest(c.primary(endorsement, eccParent)))
	require.Equal(t, "8d790e282cb77769", digest(c.primary(endorsement, rsaParent)))

	c.state = tpm.State{NV: readGolden(t, "nv-1"), RAM: readGolden(t, "ram-1")}
	require.NoError(t, c.Check(c.state))
	want := sha256.Sum256([]byte("before and after"))
	require.Equal(t, want[:], c.result(authorized(ccSequenceComplete, transient, sized(" and after"), null)))
	require.Contains(t, string(c.unseal(readGolden(t, "load-1"))), "golden")
	require.Error(t, c.Check(tpm.State{NV: c.state.NV, RAM: c.state.RAM[1:]}))
	require.Error(t, c.Check(tpm.State{RAM: c.state.RAM}))
}

// The self-test has known answers for every algorithm. It also shows how deep the stack gets.
func TestSelfTestAndStack(t *testing.T) {
	c := newChip(t, nil)
	c.do(plain(ccSelfTest, uint8(1)))
	const stackSize = 32 << 10
	unused := slices.IndexFunc(c.Engine.(*engine).idle.memory, func(b byte) bool { return b != 0 })
	require.Greater(t, unused, stackSize/2)
	require.LessOrEqual(t, len(initial().memory)+2*(len(c.state.NV)+len(c.state.RAM)), tpm.HostMemory/2)
}

func TestEllipticCurvesAgreeWithGo(t *testing.T) {
	for id, curve := range map[uint16]elliptic.Curve{curveP256: elliptic.P256(), curveP384: elliptic.P384()} {
		c := newChip(t, nil)
		template := pack(algECC, algSHA256, fixed|generated|userAuth|signs|decrypts, sized(), algNull, algNull, id, algNull, sized(), sized())
		public, _ := cut(c.do(create(ccCreatePrimary, null, "", template))[8:])
		x, rest := cut(public[len(template)-4:])
		y, _ := cut(rest)
		key, err := ecdsa.ParseUncompressedPublicKey(curve, pack(uint8(4), x, y))
		require.NoError(t, err)

		digest := sha256.Sum256([]byte("signed"))
		signature := c.do(authorized(ccSign, transient, sized(digest[:]), algECDSA, algSHA256, uint16(0x8024), null, sized()))[4:]
		r, rest := cut(signature[4:])
		s, rest := cut(rest)
		require.True(t, ecdsa.Verify(key, digest[:], new(big.Int).SetBytes(r), new(big.Int).SetBytes(s)))
		signature = signature[:len(signature)-len(rest)]
		c.do(plain(ccVerifySignature, transient, sized(digest[:]), signature))
		require.NotZero(t, code(c.send(plain(ccVerifySignature, transient, sized(make([]byte, 32)), signature))))

		var theirs *ecdh.PublicKey
		theirs, err = key.ECDH()
		require.NoError(t, err)
		ours, err := theirs.Curve().GenerateKey(rand.Reader)
		require.NoError(t, err)
		want, err := ours.ECDH(theirs)
		require.NoError(t, err)
		point := ours.PublicKey().Bytes()[1:]
		got, _ := cut(c.result(authorized(ccECDHZGen, transient, sized(sized(point[:len(x)]), sized(point[len(x):])))))
		require.Equal(t, want, got)
		require.NotZero(t, code(c.send(authorized(ccECDHZGen, transient, sized(sized(x), sized(x))))), "a point that is not on the curve")
	}
}

func TestKeyGenerationYieldsAndIsCanceled(t *testing.T) {
	c := newChip(t, readGolden(t, "nv-1"))
	c.cancel = true
	require.Equal(t, rcCanceled, code(c.send(create(ccCreatePrimary, endorsement, "", rsaParent))))
	c.cancel, c.yields = false, 0
	c.primary(endorsement, rsaParent)
	require.Greater(t, c.yields, 10)
}

func TestRunsFromOneStateDiffer(t *testing.T) {
	c := newChip(t, nil)
	snapshot := c.state
	first := c.do(plain(ccGetRandom, uint16(16)))
	c.state = snapshot
	require.NotEqual(t, first, c.do(plain(ccGetRandom, uint16(16))))
}

// What a guest does all the time must not make the node write.
func TestOrdinaryCommandsLeaveNVMemoryAlone(t *testing.T) {
	c := newChip(t, nil)
	nv := c.state.NV
	c.now = time.Hour
	c.do(extend7("x"))
	c.do(plain(ccGetRandom, uint16(16)))
	require.EqualValues(t, time.Hour.Milliseconds(), binary.BigEndian.Uint64(c.do(plain(ccReadClock))))
	require.Equal(t, nv, c.state.NV)
	c.now = 2 * time.Hour
	c.do(plain(ccReadClock))
	require.NotEqual(t, nv, c.state.NV, "Clock is stored")
}

// A state that no TPM has left, as from a damaged snapshot, fails that TPM and nothing else.
func TestFailureMode(t *testing.T) {
	c := newChip(t, nil)
	c.do(plain(ccHashSequenceStart, sized(), algSHA256))
	c.do(authorized(ccSequenceUpdate, transient, sized("x")))
	nv := c.state.NV
	c.state.RAM = bytes.Replace(c.state.RAM, []byte("sha\x03"), []byte("????"), 1)
	response, err := c.execute(authorized(ccSequenceUpdate, transient, sized("x")))
	require.Error(t, err)
	require.Equal(t, rcFailure, code(response))
	require.Equal(t, rcFailure, code(c.send(plain(ccGetRandom, uint16(1)))))
	require.Equal(t, nv, c.state.NV)
	c.state.RAM = nil
	c.do(startup)
}

// TestDamagedCommands changes each byte of valid commands, and cuts them short. None may fail the TPM.
func TestDamagedCommands(t *testing.T) {
	c := newChip(t, readGolden(t, "nv-1"))
	stride := tier.Pick(17, 1, 1)
	for _, command := range script() {
		before := c.state
		for _, damaged := range damage(command, stride) {
			c.send(damaged)
			c.state = before
		}
		c.send(command)
	}
	for cc := uint32(0x11F); cc < 0x1A0; cc++ {
		for _, handle := range []uint32{owner, transient, null} {
			before := c.state
			c.send(plain(cc, handle, make([]byte, 8)))
			c.send(authorized(cc, handle, make([]byte, 8)))
			c.state = before
		}
	}
}

// damage returns variants of a command, for every stride-th byte behind its header.
func damage(command []byte, stride int) (all [][]byte) {
	for i := 10; i < len(command); i += stride {
		short := slices.Clone(command[:i])
		binary.BigEndian.PutUint32(short[2:], uint32(i))
		all = append(all, short)
		for _, bits := range []byte{0x01, 0xFF} {
			changed := slices.Clone(command)
			changed[i] ^= bits
			all = append(all, changed)
		}
	}
	return all
}

// nvram.SameTPM knows where this implementation keeps its storage primary seed.
func TestSameTPMFollowsTheStorageSeed(t *testing.T) {
	record := func(c *chip) []byte {
		stored, err := (&nvram.Record{TPM: c.state.NV}).Encode()
		require.NoError(t, err)
		return stored
	}
	for _, nv := range [][]byte{nil, readGolden(t, "nv-1")} {
		c := newChip(t, nv)
		first := record(c)
		c = newChip(t, c.state.NV)
		require.NotEqual(t, first, record(c), "a start is counted")
		require.True(t, nvram.SameTPM(first, record(c)))
		require.False(t, nvram.SameTPM(first, record(newChip(t, nil))))
		c.do(authorized(ccClear, lockout))
		require.False(t, nvram.SameTPM(first, record(c)))
	}
}
