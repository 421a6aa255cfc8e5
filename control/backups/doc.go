// Package backups defines backup jobs, and does the work that package backupjob schedules.
package backups
