// Package errcode has Ringo's one kind of error, and the stable codes of the API.
//
// An error gets its code where it is declared, in whichever layer that is, and keeps the code when it is wrapped.
// An error without a code counts as Internal. Programs tell errors apart by code, never by text.
//
// Advice is kept apart from the text. Advice that names a command, a flag or a button is a named Remedy, because
// those differ between the front ends.
//
// Although it is public, this package belongs to the lowest layer, and every other may import it.
//
// Imports allowed: none.
package errcode
