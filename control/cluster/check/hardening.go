package check

import (
	"slices"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/api/v1"
	"ringo/node/health"
)

// hardening lists the optional defences that are off, each once for all its nodes. It leaves out the nodes that do not
// answer, which the findings report, and those of earlier releases.
func hardening(s *survey) []v1.Finding {
	r := &report{survey: s, check: "hardening"}
	nodes := slices.DeleteFunc(slices.Clone(s.answering()), func(n *nodeInfo) bool { return n.status.Security == nil })
	advise := func(fix errcode.Remedy, text string, applies func(*v1.Node) bool) {
		if some := slices.DeleteFunc(slices.Clone(nodes), func(n *nodeInfo) bool { return !applies(n.status) }); len(some) > 0 {
			r.suggest(v1.CheckAdvice, "", fix, "%s: %s", list(some), text)
		}
	}
	advise(remedy.DemandSignedImages, "any administrator's login can install any image",
		func(n *v1.Node) bool { return n.Security.Signatures != v1.SignaturesRequired })
	advise(remedy.DemandConsoleLogin, "the console asks for no login",
		func(n *v1.Node) bool { return !n.Security.ConsoleLogin })
	advise(remedy.InstallSealed, "the boot disk has the installation's secrets in plaintext",
		func(n *v1.Node) bool { return n.Security.Secrets == v1.SecretsPlain && n.Slot != "" && !n.Adopted })
	advise(remedy.EnableHostTPM, "the boot disk has its own key in plaintext, for lack of a TPM",
		func(n *v1.Node) bool { return n.Security.Secrets == v1.SecretsOpen })
	advise(remedy.SendLogToSyslog, "the audit log has no copy outside the node",
		func(n *v1.Node) bool { return !n.Security.Syslog })
	for _, n := range nodes {
		for _, p := range n.problems(health.Mitigation) {
			if p.Advice.Remedy.Name == "" {
				continue
			}
			advise(p.Advice.Remedy, p.Advice.Fact, func(other *v1.Node) bool {
				return slices.ContainsFunc(other.Health.Details, func(o v1.HealthProblem) bool { return o.Text == p.Text })
			})
		}
	}
	r.oneTimeCodes()
	return r.findings
}

// oneTimeCodes advises a second factor for the administrators who log in by password.
func (r *report) oneTimeCodes() {
	var names []string
	for _, u := range r.users.Users {
		if r.users.Access(&u).All().Role() == v1.RoleAdminister && u.Password != "" && u.TOTP == "" && !u.RequireTOTP {
			names = append(names, u.Name)
		}
	}
	if len(names) > 0 {
		r.suggest(v1.CheckAdvice, "", remedy.RequireOneTimeCodes.For(names[0]), "a password alone lets these administrators in: %s", strings.Join(names, ", "))
	}
}
