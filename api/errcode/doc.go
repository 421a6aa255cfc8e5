// Package errcode has the stable codes of the API's errors. An error gets its code where it arises,
// and keeps it when it is wrapped. Programs tell errors apart by code, never by text.
package errcode
