// Package advice words the advice of errors for the command line.
//
// The API's field "do" has these words too, because a client shows that field for a remedy that it does not know.
package advice
