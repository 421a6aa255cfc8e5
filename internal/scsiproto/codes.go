package scsiproto

// Operation codes.
const (
	OpTestUnitReady        = 0x00 // Linux: TEST_UNIT_READY
	OpRequestSense         = 0x03 // Linux: REQUEST_SENSE
	OpInquiry              = 0x12 // Linux: INQUIRY
	OpModeSense6           = 0x1a // Linux: MODE_SENSE
	OpStartStopUnit        = 0x1b // Linux: START_STOP
	OpReadCapacity10       = 0x25 // Linux: READ_CAPACITY
	OpRead10               = 0x28 // Linux: READ_10
	OpWrite10              = 0x2a // Linux: WRITE_10
	OpSynchronizeCache10   = 0x35 // Linux: SYNCHRONIZE_CACHE
	OpUnmap                = 0x42 // Linux: UNMAP
	OpModeSense10          = 0x5a // Linux: MODE_SENSE_10
	OpPersistentReserveIn  = 0x5e // Linux: PERSISTENT_RESERVE_IN
	OpPersistentReserveOut = 0x5f // Linux: PERSISTENT_RESERVE_OUT
	OpRead16               = 0x88 // Linux: READ_16
	OpCompareAndWrite      = 0x89 // Linux: COMPARE_AND_WRITE
	OpWrite16              = 0x8a // Linux: WRITE_16
	OpSynchronizeCache16   = 0x91 // Linux: SYNCHRONIZE_CACHE_16
	OpWriteSame16          = 0x93 // Linux: WRITE_SAME_16
	OpServiceActionIn16    = 0x9e // Linux: SERVICE_ACTION_IN_16
	OpReportLUNs           = 0xa0 // Linux: REPORT_LUNS
	OpMaintenanceIn        = 0xa3 // Linux: MAINTENANCE_IN

	actionReadCapacity16 = 0x10 // Linux: SAI_READ_CAPACITY_16
)

// Status codes.
const (
	StatusGood                = 0x00 // Linux: SAM_STAT_GOOD
	StatusCheckCondition      = 0x02 // Linux: SAM_STAT_CHECK_CONDITION
	StatusBusy                = 0x08 // Linux: SAM_STAT_BUSY
	StatusReservationConflict = 0x18 // Linux: SAM_STAT_RESERVATION_CONFLICT
	StatusTaskSetFull         = 0x28 // Linux: SAM_STAT_TASK_SET_FULL
	StatusTaskAborted         = 0x40 // Linux: SAM_STAT_TASK_ABORTED
)

// Sense keys.
const (
	KeyRecoveredError = 0x1 // Linux: RECOVERED_ERROR
	KeyNotReady       = 0x2 // Linux: NOT_READY
	KeyMediumError    = 0x3 // Linux: MEDIUM_ERROR
	KeyHardwareError  = 0x4 // Linux: HARDWARE_ERROR
	KeyIllegalRequest = 0x5 // Linux: ILLEGAL_REQUEST
	KeyUnitAttention  = 0x6 // Linux: UNIT_ATTENTION
	KeyDataProtect    = 0x7 // Linux: DATA_PROTECT
	KeyAbortedCommand = 0xb // Linux: ABORTED_COMMAND
	KeyMiscompare     = 0xe // Linux: MISCOMPARE
)
