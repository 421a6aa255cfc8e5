// Package advice turns remedies into text for the command line.
//
// The API sends the same text in the field "do", which a client shows when it
// does not know the remedy.
package advice
