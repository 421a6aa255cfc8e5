package pathspeed

import (
	"crypto/aes"
	"crypto/cipher"
	"fmt"
	"math"
)

// CipherRow names the row of MeasureCipher for requests of a size.
func CipherRow(size int) string { return fmt.Sprintf("cipher-%dk", size>>10) }

// MeasureCipher prints what it takes to encrypt and to decrypt the data of a request of each size: by
// AES-128-GCM in records of at most 16 KiB, as TLS does, without its copies and framing.
func MeasureCipher(meter Meter) error {
	const record, header = 16 << 10, 5
	const passes, pass = 32, 64 << 10 // the least counts: the meter also sees the machine's other work
	block, err := aes.NewCipher(make([]byte, 16))
	if err != nil {
		return err
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		return err
	}
	buf, nonce, head := make([]byte, record+gcm.Overhead()), make([]byte, gcm.NonceSize()), make([]byte, header)
	for _, size := range []int{Page, MiB} {
		data, least := buf[:min(size, record)], uint64(math.MaxUint64)
		for range passes {
			ticks, err := meter.Ticks(func() (err error) {
				for done := 0; done < pass && err == nil; done += len(data) {
					_, err = gcm.Open(buf[:0], nonce, gcm.Seal(buf[:0], nonce, data, head), head)
				}
				return err
			})
			if err != nil {
				return err
			}
			least = min(least, ticks)
		}
		PrintRow(CipherRow(size), least*uint64(size), pass)
	}
	return nil
}
