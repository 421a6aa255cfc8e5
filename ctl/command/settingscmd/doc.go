// Package settingscmd implements ringoctl apply and export. It also edits the
// entries of ringo.yaml for other groups of commands.
package settingscmd
