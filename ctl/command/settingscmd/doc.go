// Package settingscmd has ringoctl apply and export, and edits the entries of ringo.yaml for other groups.
package settingscmd
