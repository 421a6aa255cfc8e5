package guestcheck

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"io"
	"sync"
	"time"
)

const (
	// Argument makes the init of the driver pack serve this protocol instead of devices.
	Argument = "selftest"
	// Port is the guest's vsock port.
	Port = 4096
	// digestBytes is how much memory one digest writes and reads.
	digestBytes = 8 << 20
)

// Hello describes the guest.
type Hello struct {
	CPUs        int
	Clocksource string
}

// Request has the guest compute the Digest of each input in parallel, and then sleep.
type Request struct {
	Inputs [][]byte
	Sleep  time.Duration
}

// Reply has the digests, and the time that the request took by the guest's clock.
type Reply struct {
	Digests [][]byte
	Took    time.Duration
}

// Digest expands an input in memory and hashes it. Both steps use vector registers.
func Digest(input []byte) []byte {
	key, buf := sha256.Sum256(input), make([]byte, digestBytes)
	c, _ := aes.NewCipher(key[:]) // the size is valid
	cipher.NewCTR(c, key[:aes.BlockSize]).XORKeyStream(buf, buf)
	sum := sha256.Sum256(buf)
	return sum[:]
}

// Serve runs the guest's side of the protocol. It returns nil when the host has
// closed the connection.
func Serve(conn io.ReadWriter, h Hello) error {
	in, out := json.NewDecoder(conn), json.NewEncoder(conn)
	err := out.Encode(h)
	for err == nil {
		var r Request
		if err = in.Decode(&r); err == nil {
			err = out.Encode(r.Execute())
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// Execute does what the request asks for.
func (r Request) Execute() Reply {
	began, digests := time.Now(), make([][]byte, len(r.Inputs))
	var all sync.WaitGroup
	for i, input := range r.Inputs {
		all.Go(func() { digests[i] = Digest(input) })
	}
	all.Wait()
	time.Sleep(r.Sleep)
	return Reply{digests, time.Since(began)}
}
