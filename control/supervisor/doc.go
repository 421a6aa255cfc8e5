// Package supervisor runs the loops of management, and restarts one that has panicked.
package supervisor
