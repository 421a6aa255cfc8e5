// Package maintenance takes nodes out of service: drain, restart, rolling update and shutdown.
package maintenance
