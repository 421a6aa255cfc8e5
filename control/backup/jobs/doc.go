// Package jobs defines backup jobs, and does the work that package schedule schedules.
package jobs
