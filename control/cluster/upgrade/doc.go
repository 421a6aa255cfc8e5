// Package upgrade makes the upgrade of a node or a cluster final. docs/operate/upgrade.md says what that means.
package upgrade
