package nbd

import "encoding/binary"

// All numbers on the wire are big-endian.
var order = binary.BigEndian

// The magic numbers that begin each kind of message.
const (
	magicGreeting    = 0x4e42444d41474943 // NBDMAGIC
	magicOption      = 0x49484156454f5054 // IHAVEOPT
	magicOptionReply = 0x0003e889045565a9
	magicRequest     = 0x25609513
	magicSimpleReply = 0x67446698
	magicChunk       = 0x668e33ef
)

// The flags of the handshake. Server and client use the same bits.
const (
	flagFixedNewstyle = 1 << 0
	flagNoZeroes      = 1 << 1
)

// NBD_OPT_*.
const (
	optExportName      = 1
	optAbort           = 2
	optList            = 3
	optInfo            = 6
	optGo              = 7
	optStructuredReply = 8
	optListMetaContext = 9
	optSetMetaContext  = 10
)

// NBD_REP_*.
const (
	repAck         = 1
	repServer      = 2
	repInfo        = 3
	repMetaContext = 4
	repErrUnsup    = 1<<31 + 1
	repErrInvalid  = 1<<31 + 3
	repErrUnknown  = 1<<31 + 6
	repErrTooBig   = 1<<31 + 9
)

// NBD_INFO_*.
const (
	infoExport      = 0
	infoName        = 1
	infoDescription = 2
	infoBlockSize   = 3
)

// The transmission flags, NBD_FLAG_*.
const (
	flagHasFlags        = 1 << 0
	flagReadOnly        = 1 << 1
	flagSendFlush       = 1 << 2
	flagSendFUA         = 1 << 3
	flagSendTrim        = 1 << 5
	flagSendWriteZeroes = 1 << 6
	flagCanMultiConn    = 1 << 8
)

// NBD_CMD_*.
const (
	cmdRead        = 0
	cmdWrite       = 1
	cmdDisconnect  = 2
	cmdFlush       = 3
	cmdTrim        = 4
	cmdWriteZeroes = 6
	cmdBlockStatus = 7
)

// NBD_CMD_FLAG_*.
const (
	cmdFlagFUA    = 1 << 0
	cmdFlagNoHole = 1 << 1
	cmdFlagReqOne = 1 << 3
)

// NBD_REPLY_FLAG_DONE, and NBD_REPLY_TYPE_*.
const (
	chunkFlagDone    = 1 << 0
	chunkOffsetData  = 1
	chunkBlockStatus = 5
	chunkError       = 1<<15 + 1
)

// errno is the error of a reply. The protocol fixes the values on every platform.
type errno uint32

const (
	errnoPerm    errno = 1
	errnoIO      errno = 5
	errnoInvalid errno = 22
	errnoNoSpace errno = 28
)

// The flags of an extent in base:allocation, and in a dirty bitmap of QEMU's namespace.
const (
	stateHole  = 1 << 0
	stateZero  = 1 << 1
	stateDirty = 1 << 0
)

const (
	requestSize = 28
	// maxString is the protocol's limit for names and messages.
	maxString = 4096
	// maxPayload is the longest read or write. Clients that do not ask for the limit assume this one.
	maxPayload     = 32 << 20
	preferredBlock = 4096
)
