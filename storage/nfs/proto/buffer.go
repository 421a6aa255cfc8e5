package proto

import "sync"

// ReadBuffer has room for the answer to a read.
type ReadBuffer [MaxChunk + 512]byte

// ReadBuffers is a pool of *ReadBuffer.
var ReadBuffers = sync.Pool{New: func() any { return new(ReadBuffer) }}
