// Package strict has the checks of ringo.yaml that only new values must pass. Released versions have stored
// values that fail them, and these must still load.
package strict
