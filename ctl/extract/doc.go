// Package extract writes a stream of a guest's files (internal/fileproto) into a folder on this PC.
//
// The guest has chosen the names, the links and the modes. So nothing is written outside the folder, no link is followed,
// nothing is overwritten, and no file gets the setuid or the setgid bit.
package extract
