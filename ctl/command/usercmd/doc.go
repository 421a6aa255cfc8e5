// Package usercmd implements ringoctl user, token, directory, login, logout and
// audit.
package usercmd
