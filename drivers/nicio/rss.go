package nicio

import "math/rand/v2"

// RSSKey gives a key for the Toeplitz hash by which a card chooses a receive queue. It is
// random, so that no sender can aim all its flows at one queue.
func RSSKey() (key [40]byte) {
	for i := range key {
		key[i] = byte(rand.Uint32())
	}
	return key
}
