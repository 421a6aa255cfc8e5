// Package strict has the checks of ringo.yaml that apply only to new values. Earlier releases stored values that
// fail these checks, and such settings must still load.
package strict
