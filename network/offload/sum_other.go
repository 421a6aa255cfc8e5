//go:build !amd64

package offload

func vectorSum(b []byte) uint64 { return plainSum(b) }
