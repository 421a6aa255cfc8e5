package server

import (
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/bundle"
	"ringo/cluster/agent"
	"ringo/cluster/member"
	"ringo/frontend/server/quota"
	"ringo/internal/jsonscan"
	"ringo/internal/limits"
	"ringo/internal/yamltext"
	"ringo/node/audit"
	"ringo/node/guestagent"
)

// Estimates of the host memory that a request keeps at once, in bytes.
const (
	baseCost   = 128 << 10 // any request or stream
	smallCost  = 256 << 10 // the most of quota.Small
	byteCost   = 8         // a byte of a body or of ringo.yaml: its copies while it is decoded
	valueCost  = 1 << 10   // a value of a body's JSON or YAML: tokens, nodes and errors
	storedCost = 512       // a value of the node's ringo.yaml: two trees, and the parsed bundle
	listCost   = 512 << 10 // a list of what the node has
	vmCost     = 16 << 10  // a VM in such a list, or in the metrics
	logCost    = 1 << 20   // the log's text
	entryCost  = 1 << 10   // an entry of the audit log, or of a list of volumes or snapshots
	remoteCost = 4 << 10   // a VM that another node has described

	directoryValueCost = 128 // a value of the users and keys, which are decoded without a tree
)

// yamlBodies are the operations whose bodies have YAML in strings. Each has the number of values above
// which such a text is refused unparsed.
var yamlBodies = map[string]func(text []byte) int{
	"create-vm-text": definitionValues, "change-vm-text": definitionValues, "patch-vm": definitionValues,
	"check-provision": definitionValues, "provision-vm": definitionValues,
	"check-settings": yamltext.ConfigValues, "apply-settings": yamltext.ConfigValues,
	"check-cluster-settings": sharedValues, "apply-cluster-settings": sharedValues,
}

func definitionValues([]byte) int { return limits.DefinitionValues }

func sharedValues(text []byte) int {
	if len(text) > limits.SharedBytes {
		return 0
	}
	return yamltext.ConfigValues(text)
}

// settingsUsers are the other operations that parse the node's ringo.yaml.
var settingsUsers = []string{"create-vm", "change-vm", "get-settings", "put-share", "delete-share"}

// wholeAnswers lists the operations outside huma that build their whole answer
// before they send it. Unlike a stream, they keep their connection when their
// session ends. A logout needs that to send its answer.
var wholeAnswers = []string{"get-metrics", "get-report", inventoryOperation, "logout"}

// cost estimates the memory of a request. An error says which limit its JSON body exceeds.
func (s *Server) cost(op *huma.Operation, q *http.Request, body []byte) (quota.Class, uint64, error) {
	most, hasYAML := yamlBodies[op.OperationID]
	inYAML, allowed := 0, limits.JSONValues
	if slices.Contains(firewallEdits, op.OperationID) {
		allowed = limits.FirewallValues
	}
	values, err := jsonscan.Check(body, allowed, func(literal []byte) {
		var text string
		if hasYAML && json.Unmarshal(literal, &text) == nil {
			inYAML += parsedValues([]byte(text), most)
		}
	})
	bytes := baseCost + byteCost*len(body) + valueCost*(values+inYAML)
	switch id := op.OperationID; {
	case hasYAML || slices.Contains(settingsUsers, id) || slices.Contains(firewallEdits, id):
		bytes += byteCost*s.configSize() + storedCost*s.configValues()
	case id == "restore-backup" || id == "restore-vm": // their definitions may be refused only after the parse
		bytes += valueCost*min(len(body), limits.DefinitionValues) + byteCost*len(body)
	case id == applianceOperation:
		bytes += applianceCost(body)
	case id == "list-log" || id == "list-log-history" || id == "get-report":
		bytes += listCost + logCost
	case id == guestProcessOperation:
		bytes += guestagent.ProcessHeapBytes
	case id == "list-audit":
		bytes += s.auditCost(q)
	case id == "list-tasks" && q.URL.Query().Has("all"):
		bytes += listCost + logCost
	case id == "list-vms" || id == inventoryOperation || id == "list-vm-changes" || id == "list-firewall" || id == "get-vm-text":
		bytes += listCost + vmCost*len(s.cfg.Node.VMs.List()) + byteCost*s.configSize()
	case id == "get-metrics" || id == "get-cluster":
		bytes += listCost + vmCost*len(s.cfg.Node.VMs.List())
	case id == "list-library" || id == "list-media" || id == "list-share-files":
		bytes += listCost + logCost
	case strings.HasPrefix(id, "list-"):
		bytes += listCost
	}
	bytes += s.clusterListCost(op.OperationID, q)
	if bytes > smallCost {
		return quota.Large, uint64(bytes), err
	}
	return quota.Small, uint64(bytes), err
}

// parsedValues returns the values of a text, or none if it is refused unparsed. Package bundle parses
// it after a conversion, and package settings as it is.
func parsedValues(text []byte, limit func([]byte) int) (values int) {
	most := limit(text)
	for _, form := range [][]byte{text, bundle.ToUTF8(text)} {
		if n := yamltext.Count(form, most); n <= most {
			values = max(values, n)
		}
	}
	return values
}

// config returns the node's ringo.yaml, if it has one.
func (s *Server) config() []byte {
	if b := s.cfg.Node.Config.Bundle(); b != nil {
		return b.Config()
	}
	return nil
}

func (s *Server) configSize() int {
	if b := s.cfg.Node.Config.Bundle(); b != nil {
		return b.ConfigSize()
	}
	return 0
}

// clusterListCost estimates the part of a list's memory that grows with the cluster.
func (s *Server) clusterListCost(operation string, q *http.Request) int {
	wide, _ := strconv.ParseBool(q.URL.Query().Get("cluster"))
	var cost func(agent.View) int
	switch {
	case operation == "list-vms" && wide, operation == "get-cluster":
		cost = func(v agent.View) int { return remoteCost * countVMs(v) }
	case operation == "list-backup-status":
		cost = func(v agent.View) int { return entryCost * countVMs(v) }
	case operation == "list-all-snapshots" && wide, operation == "list-volumes":
		cost = func(v agent.View) int { return entryCost * countVolumes(v) }
	default:
		return 0
	}
	bytes, _ := member.Read(s.cfg.Cluster, cost) // 0 outside a cluster
	return bytes
}

func countVMs(v agent.View) int {
	n := len(v.VMs)
	for _, inventory := range v.Inventories {
		n += len(inventory)
	}
	return n
}

// countVolumes includes the snapshots.
func countVolumes(v agent.View) (n int) {
	if v.Storage != nil {
		for _, volume := range v.Storage.Volumes {
			n += 1 + len(volume.Snapshots) + len(volume.Embedded)
		}
	}
	return n
}

// configValues returns the values of the node's ringo.yaml. Counting them costs more than changing one VM.
func (s *Server) configValues() int {
	if n, known := s.cfg.Node.Config.Values(); known {
		return n
	}
	return parsedValues(s.config(), yamltext.ConfigValues)
}

// auditCost estimates the memory for an audit query, in which all nodes send
// their entries at the same time.
func (s *Server) auditCost(q *http.Request) int {
	query, nodes := q.URL.Query(), 1
	entries, _ := strconv.ParseUint(query.Get("limit"), 10, 14) // huma refuses a wrong one
	if local, _ := strconv.ParseBool(query.Get("local")); !local {
		nodes = s.control.Audit.Nodes()
	}
	return listCost + entryCost*nodes*max(int(entries), audit.DefaultLimit)
}
