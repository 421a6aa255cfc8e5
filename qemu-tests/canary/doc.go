// Package canary finds out whether threads keep their registers while they are
// interrupted and take turns: it fills them, spins, and compares. The test image
// does so on the nucleus, the test guest on Linux in a VM.
package canary
