//go:build !amd64

package ft

const hasAVX2 = false

func compareAVX2(_, _ *page) uint64 { return 0 }
