// Package keyupdate applies rotated keys to the links of a cluster, and carries them to a witness, which
// has no API. A node relays what the key folder has signed, on a connection of its own: one request and one
// answer, both in JSON.
package keyupdate
