// What the dashboard says about each part of a site.
import {type Schema, target} from "../api"
import {isBad, settings} from "../backup/jobs"
import type {Gathered} from "../cluster/lists"
import {count, hasFailed, join, moment, sentence, stateOf, statusOf, to} from "../format"
import {problemsOf, reword} from "../remedies"
import {on} from "../route"
import {nodes, state} from "../state"
import {addressOf, homeOf, troubleOf} from "../storage/all"
import type {Content} from "../ui/parts"
import {RemedyButton} from "../ui/remedy"
import {type Listed, VMLink} from "../vm/inventory"

export interface Finding {
	severity: "critical" | "warning"
	content: Content
}

export interface Report {
	summary: string
	findings: Finding[]
	neutral?: boolean // nothing is wrong, and nothing is shown to be well either
}

const critical = (content: Content): Finding => ({severity: "critical", content})
const warning = (content: Content): Finding => ({severity: "warning", content})
const present = (...all: (Finding | false | undefined | "")[]): Finding[] => all.filter(f => !!f)

const some = (n: number, one: string, many = `${one}s`): string => `${count(n)} ${n === 1 ? one : many}`

const linked = (href: string, name: string, text: string): Content => (
	<>
		<a href={href}>{name}</a>: {text}
	</>
)

// firstProblem gives a node's first problem in words, and counts the others.
function firstProblem(health: Schema["Health"]): string {
	const [first = "", ...others] = problemsOf(health)
	return others.length ? `${first} (and ${count(others.length)} more)` : first
}

function ofMember(m: Schema["Member"]): Finding | false {
	if (m.problem) return critical(linked(to("cluster"), m.name, "no answer"))
	const view = on(m.name, to("node"))
	if (m.away) return warning(linked(view, m.name, "in maintenance mode"))
	return !m.witness && !m.health.ok && warning(linked(view, m.name, firstProblem(m.health)))
}

export function ofNodes(): Report {
	const {cluster: c, node, lost} = state
	const silent = lost && critical("The node that serves this page does not answer, so all of this may be outdated.")
	if (!c) {
		const troubled = !!node?.health.problems.length
		return {
			summary: "One node, in no cluster",
			findings: present(silent, troubled && warning(linked(to("node"), node!.name, firstProblem(node!.health)))),
		}
	}
	const suspension = c["ha-suspension"]
	return {
		summary: `${nodes().filter(m => !m.problem).length} of ${some(nodes().length, "node")} up`,
		findings: present(
			silent,
			target.stale && critical(`${c.self} has no quorum.`),
			...c.members.map(ofMember),
			suspension && warning(`HA is suspended until ${moment(suspension.until)}.`),
			c.shortfall && warning(`Failover capacity is missing: ${c.shortfall}.`),
		),
	}
}

function ofVM(vm: Listed): Finding | false {
	const {state: now, reason} = statusOf(vm)
	const isHeld = now === "paused" && !!reason // not by a user
	const isDown = hasFailed(vm) || !!vm.unplaced || now === "unknown" || isHeld
	if (!isDown && now !== "waiting") return false
	return (isDown ? critical : warning)(
		<>
			<VMLink vm={vm} />: {join(stateOf(vm), reason)}
		</>,
	)
}

export function ofVMs(all: Listed[]): Report {
	const running = all.filter(vm => vm.state === "running").length
	return {
		summary: all.length ? `${count(running)} of ${count(all.length)} running` : "There are no VMs yet",
		findings: present(...all.map(ofVM)),
	}
}

export const titleOf = (p: Schema["Pool"]): string => (homeOf(p) ? `${p.name} on ${homeOf(p)}` : p.name)

function ofPool(p: Schema["Pool"]): Finding | false {
	const barred = p.nodes?.filter(n => n.problem).map(n => n.node) ?? []
	const trouble = troubleOf(p) ?? (barred.length > 0 && `${barred.join(", ")} cannot use it`)
	return !!trouble && (p.problem ? critical : warning)(linked(addressOf(p), titleOf(p), trouble))
}

export const ofStorage = ({all, missing}: Gathered<Schema["Pool"]>): Report => ({
	summary: all.length ? some(all.length, "pool") : "There is no pool yet",
	findings: present(
		...all.map(ofPool),
		missing.length > 0 && warning(`The own pools of ${missing.join(", ")} are unknown: no answer.`),
	),
})

function ofBackup(s: Schema["BackupStatus"]): Finding {
	const text = join(`${s.state} in the job ${s.job}`, s.error ?? s.problem)
	const content =
		s.vm === settings
			? linked(to("backups"), "Host configuration", text)
			: linked(to("vms", s.vm, "backups"), s.vm, text)
	return s.state === "warning" ? warning(content) : critical(content)
}

// ofBackups counts a VM without a job, but does not take it for a fault: not every VM is worth a backup.
export function ofBackups({all, missing}: Gathered<Schema["BackupStatus"]>): Report {
	const vms = (of: typeof all) =>
		new Set(of.filter(s => s.vm !== settings).map(s => s["vm-id"] ?? `${s.node}/${s.vm}`)).size
	const covered = all.filter(s => s.state !== "uncovered")
	const uncovered = vms(all) - vms(covered)
	const saved = `${count(vms(covered.filter(s => s.made)))} of ${some(vms(covered), "VM")} in jobs backed up`
	return {
		summary: covered.length ? join(saved, uncovered > 0 && `${count(uncovered)} in no job`) : "No backup job",
		neutral: !all.length || all.some(s => !s.made),
		findings: present(
			...covered.filter(isBad).map(ofBackup),
			missing.length > 0 && warning(`The backups of ${missing.join(", ")} are unknown: no answer.`),
		),
	}
}

// ofAlerts only counts the alerts that no node reports any more. Their texts and their advice may be outdated.
export function ofAlerts({open}: Schema["Alerts"]): Report {
	const unheeded = open.filter(a => !a.silenced && !a.ended && !a.acknowledged && a.severity !== "info")
	const current = unheeded.filter(a => !a.unconfirmed)
	const unconfirmed = unheeded.length - current.length
	const acknowledged = open.filter(a => a.acknowledged && !a.silenced && !a.ended).length
	const silenced = open.filter(a => a.silenced).length
	return {
		summary: join(
			current.length ? some(current.length, "open alert") : "No open alert",
			unconfirmed && `${unconfirmed} awaiting confirmation`,
			acknowledged && `${acknowledged} acknowledged`,
			silenced && `${silenced} silenced`,
		),
		neutral: unconfirmed > 0,
		findings: current.map(a =>
			(a.severity === "critical" ? critical : warning)(
				<>
					{a.node && nodes().length > 1 && `${a.node}: `}
					{sentence(reword(a.text, a))} <RemedyButton remedy={a.remedy} node={a.node} />
				</>,
			),
		),
	}
}
