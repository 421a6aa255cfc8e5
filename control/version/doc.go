// Package version is optimistic concurrency control: the version of an object, a precondition
// on it, and the locks under which a precondition is checked and the change is made.
package version
