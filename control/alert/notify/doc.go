// Package notify words the events of alerts as a message, and sends one by mail or webhook.
package notify
