// Package checksum defines the format of a volume's checksums, and the Table that caches them in memory. It does no
// I/O: storage/clusterpool/mirror reads and writes the segments, and decides what a mismatch means.
//
// Each block of 4096 bytes has a CRC-32C, which is seeded with its position. The checksums of 62 MiB form a segment of
// 64 KiB. A segment is always written whole and with a higher generation, and may be read by the page. Each of its
// sectors is valid by itself, so a torn write loses nothing. docs/internals/checksums.md has the layout and the rules.
//
// Imports allowed: internal/crc32c, memory/budget.
package checksum
