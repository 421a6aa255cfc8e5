package v1

import "time"

// HealthProblem is a problem of a node. Kind and Object identify its alert, so
// the alert stays the same when Text changes.
type HealthProblem struct {
	Kind     string `json:"kind"`
	Object   string `json:"object,omitempty" doc:"a type and a name, such as vm web; none: the node"`
	VMID     string `json:"vm-id,omitempty" doc:"the ID of the VM that object names"`
	Severity string `json:"severity" enum:"warning,critical"`
	Cluster  bool   `json:"cluster,omitempty" doc:"the object is the cluster's, so other nodes may report the same"`
	Text     string `json:"text"`
	Advice
}

// Alert is a problem that has lasted.
type Alert struct {
	ID       string    `json:"id" doc:"the same from the raise to the clear"`
	Kind     string    `json:"kind"`
	Object   string    `json:"object" doc:"a type and a name, such as vm web"`
	VMID     string    `json:"vm-id,omitempty" doc:"the ID of the VM that object names"`
	Node     string    `json:"node,omitempty" doc:"the node that has the problem; none: the cluster"`
	Severity string    `json:"severity" enum:"warning,critical,info" doc:"only the summary of a successful backup job has info"`
	Text     string    `json:"text"`
	Since    time.Time `json:"since"`
	Silenced bool      `json:"silenced,omitempty" doc:"a silence keeps it from the receivers"`

	// Only an open alert has these; events do not.
	Unconfirmed bool `json:"unconfirmed,omitempty" doc:"no node reports the problem now, but one has restarted or does not answer, and may not know of it yet"`
	Ended       bool `json:"ended,omitempty" doc:"the problem is gone; the alert is cleared once the problem has stayed away for a while"`

	Acknowledged Acknowledgement `json:"acknowledged,omitzero" required:"false" doc:"of an open alert; it ends when the alert clears or gets worse"`
	Advice
}

// NewAcknowledgement is the body of PUT /v1/alerts/acknowledgements/ID.
type NewAcknowledgement struct {
	Comment string `json:"comment,omitempty" maxLength:"255"`
}

// Acknowledgement says that somebody knows of an open alert.
type Acknowledgement struct {
	User    string    `json:"user"`
	Time    time.Time `json:"time"`
	Comment string    `json:"comment,omitempty"`
}

// The values of AlertEvent.Event.
const (
	AlertRaised    = "raised"
	AlertEscalated = "escalated" // it rose from warning to critical, or its object has a further problem
	AlertCleared   = "cleared"
	AlertOccurred  = "occurred" // it has no duration, and is never cleared
)

// AlertEvent is a change of an alert.
type AlertEvent struct {
	Alert
	Event   string         `json:"event" enum:"raised,escalated,cleared,occurred"`
	Time    time.Time      `json:"time"`
	VMs     []FailedOverVM `json:"vms,omitempty" doc:"of a failover; at most 200"`
	Backups *BackupSummary `json:"backups,omitempty" doc:"of the kind backup-summary"`
}

// FailedOverVM is an HA VM that was moved to another node because its own node
// was lost.
type FailedOverVM struct {
	Name string `json:"name"`
	From string `json:"from"`
	To   string `json:"to"`
}

// Alerts holds the open alerts and the alert history of a cluster or a
// standalone node.
type Alerts struct {
	Open    []Alert      `json:"open" doc:"the critical ones first"`
	History []AlertEvent `json:"history" doc:"the newest first"`
	Kinds   []string     `json:"kinds,omitempty" doc:"all kinds that an alert can have"`
}

// SeverityInfo is the severity of the summary of a successful backup job, and
// of an AlertMessage that has only such summaries and cleared alerts.
const SeverityInfo = "info"

// AlertMessage is the body of a webhook without a template.
type AlertMessage struct {
	Source   string       `json:"source"` // the name of the cluster, or of a node that sends by itself
	Severity string       `json:"severity"`
	Title    string       `json:"title"`
	Text     string       `json:"text"`
	Dropped  bool         `json:"dropped,omitempty"` // earlier events did not fit the queue
	Events   []AlertEvent `json:"events"`
}

// Receiver is an entry of alerts in ringo.yaml. It has one of mail, webhook and heartbeat.
type Receiver struct {
	Mail      string   `json:"mail,omitempty" doc:"HOST[:PORT] of an SMTP server"`
	Webhook   string   `json:"webhook,omitempty" doc:"a URL, in which {{secret}} stands for the secret"`
	Heartbeat string   `json:"heartbeat,omitempty" doc:"a URL, in which {{secret}} stands for the secret"`
	TLS       string   `json:"tls,omitempty" doc:"starttls, implicit or none"`
	From      string   `json:"from,omitempty"`
	To        []string `json:"to,omitempty"`
	User      string   `json:"user,omitempty"`
	TokenURL  string   `json:"token-url,omitempty" doc:"an OAuth token endpoint: the login is by XOAUTH2, and the secret is the client's"`
	Client    string   `json:"client,omitempty" doc:"the ID of the OAuth client"`
	Scope     string   `json:"scope,omitempty"`
	Template  string   `json:"template,omitempty" doc:"JSON with placeholders in its strings"`
	Every     string   `json:"every,omitempty" doc:"the interval of a heartbeat, such as 1m"`
	Severity  string   `json:"severity,omitempty" doc:"the least that it gets: warning or critical"`
	Secret    string   `json:"secret,omitempty" doc:"the name of a secret"`
	CA        string   `json:"ca,omitempty" doc:"certificates in PEM format"`
	Proxy     string   `json:"proxy,omitempty"`
}

// ReceiverStatus is a receiver of alerts, and how it is doing.
type ReceiverStatus struct {
	Name    string `json:"name"`
	Type    string `json:"type" enum:"mail,webhook,heartbeat"`
	Target  string `json:"target" doc:"the recipients, or the host of the URL"`
	Least   string `json:"severity,omitempty" doc:"the least that it gets"`
	Queued  int    `json:"queued" doc:"events that it has yet to get"`
	Problem string `json:"problem,omitempty" doc:"why it gets none"`
}

// NewSilence keeps alerts from the receivers for a time. It matches the alerts
// that agree with its Kind, Object and Node.
type NewSilence struct {
	Kind    string `json:"kind,omitempty"`
	Object  string `json:"object,omitempty" doc:"a * at the end matches any rest"`
	Node    string `json:"node,omitempty"`
	For     int    `json:"for" doc:"seconds"`
	Comment string `json:"comment,omitempty"`
}

// Silence is a NewSilence that is in force.
type Silence struct {
	ID      string    `json:"id"`
	Kind    string    `json:"kind,omitempty"`
	Object  string    `json:"object,omitempty"`
	VMID    string    `json:"vm-id,omitempty" doc:"the ID of the VM that object names; the silence follows that VM through renames"`
	Node    string    `json:"node,omitempty"`
	Until   time.Time `json:"until"`
	Comment string    `json:"comment,omitempty"`
	User    string    `json:"user"`
}

// Silenced is the answer to a NewSilence.
type Silenced struct {
	Silence
	Warnings []string `json:"warnings,omitempty" doc:"about nodes that do not have the silence yet"`
}

// AlertRule raises an alert when a load exceeds a threshold. It has exactly one of CPU, Memory, Latency and Pool.
type AlertRule struct {
	Name     string  `json:"name,omitempty" doc:"that of the path counts"`
	CPU      float64 `json:"cpu,omitempty" minimum:"0" maximum:"99" doc:"percent of a VM's vCPUs, or of a node's CPUs"`
	Memory   float64 `json:"memory,omitempty" minimum:"0" maximum:"99" doc:"with nodes: percent of a node's memory that its VMs use"`
	Latency  float64 `json:"latency,omitempty" minimum:"0" maximum:"600000" doc:"milliseconds for a disk request"`
	Pool     float64 `json:"pool,omitempty" minimum:"0" maximum:"99" doc:"percent of a pool's space"`
	For      int     `json:"for,omitempty" minimum:"0" maximum:"7200" doc:"seconds over which the load is averaged; 0: 300"`
	Nodes    bool    `json:"nodes,omitempty" doc:"it watches the nodes instead of the VMs"`
	Tag      string  `json:"tag,omitempty" maxLength:"63" doc:"it watches only the VMs with this tag"`
	Severity string  `json:"severity,omitempty" enum:"warning,critical"`
}
