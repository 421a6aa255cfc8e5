//go:build !amd64

package offload

func vectorWords(b []byte) (total uint64, rest []byte) { return 0, b }
