//go:build !amd64

package ram

func copyPage(to, from *[page]byte) { copy(to[:], from[:]) }
