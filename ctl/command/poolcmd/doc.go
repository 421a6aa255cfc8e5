// Package poolcmd implements ringoctl pool, disk and san.
package poolcmd
