package reference

import (
	"bytes"
	"crypto/elliptic"
	"encoding/binary"
	"io"
	"math/big"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/testkit/tier"
)

// script returns commands whose responses are the same for every TPM, whatever its seeds. Some fail.
func script() (all [][]byte) {
	const index, ownerReadWrite uint32 = 0x0100_0001, 0x0002_0002
	add := func(commands ...[]byte) { all = append(all, commands...) }
	flush := plain(ccFlushContext, transient)
	add(startup, plain(0x1FF), plain(ccReadPublic, transient), plain(ccSelfTest, uint8(0)))
	for alg, size := range []int{algSHA1: 20, algSHA256: 32, algSHA384: 48} {
		alg := uint16(alg)
		if size != 0 {
			add(plain(ccHash, sized("abc"), alg, null),
				plain(ccHashSequenceStart, sized(), alg),
				authorized(ccSequenceUpdate, transient, sized(bytes.Repeat([]byte("x"), 130))),
				authorized(ccSequenceComplete, transient, sized("y"), null),
				authorized(ccPCRExtend, 7, uint32(1), alg, bytes.Repeat([]byte{1}, size)),
				plain(ccPCRRead, uint32(1), alg, uint8(3), []byte{0x81, 0, 0x03}))
		}
	}
	add(authorized(ccPCRExtend, 17, uint32(0)), authorized(ccPCRExtend, 24, uint32(0)))

	nv := func(code uint32, parts ...any) []byte {
		return inSession(code, pack(owner, index), password, 0, parts...)
	}
	define := authorized(ccNVDefineSpace, owner, sized(), sized(index, algSHA256, ownerReadWrite, sized(), uint16(16)))
	add(define, define, nv(ccNVRead, uint16(4), uint16(0)), nv(ccNVWrite, sized("0123456789abcdef"), uint16(0)),
		nv(ccNVRead, uint16(4), uint16(2)), nv(ccNVRead, uint16(4), uint16(14)), plain(ccNVReadPublic, index))

	add(loadSymmetric(algKeyedHash, signs, pack(algHMAC, algSHA256), []byte("key")), authorized(ccHMAC, transient, sized("text"), algNull),
		authorized(ccSign, transient, sized(make([]byte, 32)), algNull, uint16(0x8024), null, sized()), plain(ccReadPublic, transient), flush)
	add(loadSymmetric(algSymCipher, signs|decrypts, pack(algAES, uint16(256), algNull), make([]byte, 32)))
	for mode := uint16(0x40); mode <= algCFB; mode++ {
		add(authorized(ccEncryptDecrypt2, transient, sized(make([]byte, 32)), uint8(mode&1), mode, sized(make([]byte, 16))))
	}
	add(flush)

	p256, d := elliptic.P256().Params(), bytes.Repeat([]byte{3}, 32)
	x, y := elliptic.P256().ScalarBaseMult(d)
	point := func(x, y *big.Int) []byte { return pack(sized(x.Bytes()), sized(y.Bytes())) }
	add(loadExternal(algECC, decrypts, pack(algNull, algNull, curveP256, algNull), point(x, y), nil, d),
		authorized(ccECDHZGen, transient, sized(point(p256.Gx, p256.Gy))), authorized(ccECDHZGen, transient, sized(point(x, x))), flush)

	p, q := nextPrime(0xF1), nextPrime(0xE3)
	add(loadExternal(algRSA, signs|decrypts, pack(algNull, algNull, uint16(2048), uint32(0)), sized(new(big.Int).Mul(p, q).Bytes()), nil, p.Bytes()),
		authorized(ccSign, transient, sized(make([]byte, 32)), algRSASSA, algSHA256, uint16(0x8024), null, sized()),
		authorized(ccRSADecrypt, transient, sized(bytes.Repeat([]byte{5}, 256)), algNull, sized()), flush)
	add(authorized(ccClear, lockout), plain(ccNVReadPublic, index), plain(ccShutdown, uint16(0)))
	return all
}

// nextPrime returns a prime of 1024 bits.
func nextPrime(fill byte) *big.Int {
	p := new(big.Int).SetBytes(bytes.Repeat([]byte{fill}, 128))
	for !p.ProbablyPrime(0) {
		p.Add(p, big.NewInt(2))
	}
	return p
}

// startSWTPM starts Debian's swtpm with a new state, and returns the function that runs a command in it.
func startSWTPM(t *testing.T) func([]byte) []byte {
	usr, err := filepath.Abs("../../../build/cache/swtpm/usr")
	require.NoError(t, err)
	if _, err := os.Stat(usr); err != nil {
		tier.Missing(t, "there is no swtpm; scripts/install.sh swtpm fetches it")
	}
	dir := t.TempDir()
	socket, libraries := filepath.Join(dir, "s"), filepath.Join(usr, "lib/x86_64-linux-gnu")
	cmd := exec.CommandContext(t.Context(), filepath.Join(usr, "bin/swtpm"), "socket", "--tpm2", "--tpmstate", "dir="+dir,
		"--server", "type=unixio,path="+socket, "--flags", "not-need-init")
	cmd.Env, cmd.Stderr = []string{"LD_LIBRARY_PATH=" + libraries + ":" + libraries + "/swtpm"}, t.Output()
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed it
	var conn net.Conn
	require.Eventually(t, func() bool {
		conn, err = net.Dial("unix", socket)
		return err == nil
	}, time.Minute, 10*time.Millisecond)
	t.Cleanup(func() { conn.Close() })
	var send func([]byte) []byte
	send = func(command []byte) []byte {
		require.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
		_, err := conn.Write(command)
		require.NoError(t, err)
		response := make([]byte, 4096)
		_, err = io.ReadFull(conn, response[:10])
		require.NoError(t, err)
		response = response[:binary.BigEndian.Uint32(response[2:])]
		_, err = io.ReadFull(conn, response[10:])
		require.NoError(t, err)
		if code(response) == rcRetry {
			return send(command)
		}
		return response
	}
	return send
}

// TestSameAnswersAsSWTPM compares the responses to the script byte by byte, and those to each of its
// commands cut short at every length.
func TestSameAnswersAsSWTPM(t *testing.T) {
	tier.Long(t)
	c, theirs := newChip(t, nil), startSWTPM(t)
	require.Zero(t, code(theirs(startup)))
	succeeded, compared := 0, 0
	for _, command := range script() {
		for _, short := range damage(command, 1) {
			if len(short) < len(command) {
				assert.Equal(t, theirs(short), c.send(short), "%x", short)
				compared++
			}
		}
		want, got := theirs(command), c.send(command)
		if binary.BigEndian.Uint32(command[6:]) == ccPCRRead { // its counter depends on the number of banks
			want, got = want[14:], got[14:]
		} else if code(want) == 0 {
			succeeded++
		}
		assert.Equal(t, want, got, "%x", command)
	}
	require.Greater(t, succeeded, 35)
	t.Logf("%d commands, and %d that were cut short", len(script()), compared)
}

// TestSWTPMVerifiesSignatures has each TPM check what a key that the other one generated has signed.
func TestSWTPMVerifiesSignatures(t *testing.T) {
	tier.Long(t)
	c, theirs := newChip(t, nil), startSWTPM(t)
	theirs(startup)
	head := func(kind uint16) []byte {
		return pack(kind, algSHA256, fixed|generated|userAuth|signs, sized(), algNull)
	}
	const pss, schnorr uint16 = 0x16, 0x1C
	for _, template := range [][]byte{
		pack(head(algRSA), pss, algSHA256, uint16(2048), uint32(0), sized()),
		pack(head(algECC), algECDSA, algSHA256, curveP384, algNull, sized(), sized()),
		pack(head(algECC), schnorr, algSHA256, curveP256, algNull, sized(), sized()),
	} {
		for _, pair := range [][2]func([]byte) []byte{{c.send, theirs}, {theirs, c.send}} {
			signer, verifier, digest := pair[0], pair[1], sized(bytes.Repeat([]byte{9}, 32))
			public, _ := cut(signer(create(ccCreatePrimary, owner, "", template))[18:])
			signed := signer(authorized(ccSign, transient, digest, algNull, uint16(0x8024), null, sized()))
			require.Zero(t, code(verifier(plain(ccLoadExternal, sized(), sized(public), null))))
			signature := signed[14:][:binary.BigEndian.Uint32(signed[10:])]
			require.Zero(t, code(verifier(plain(ccVerifySignature, transient, digest, signature))), "%x", template)
			signer(plain(ccFlushContext, transient))
			verifier(plain(ccFlushContext, transient))
		}
	}
}
