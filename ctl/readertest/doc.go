// Package readertest has one test of all readers of files: wide, deep, long and repeated input, at
// each limit and past it, with bounds on the bytes allocated, on the data yielded and on the length
// of the error. It fails for a format or a package of readers that its list lacks.
package readertest
