// Package usercmd has ringoctl user, token, directory, login, logout and audit.
package usercmd
