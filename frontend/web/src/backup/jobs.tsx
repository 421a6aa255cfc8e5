// The schedules by which the nodes back up, and how far they are.

import {reportChange} from "../access/change"
import {api, type Schema} from "../api"
import {join, moment, sentence, span, to, words} from "../format"
import * as offers from "../offers"
import {state} from "../state"
import {dialog, warn} from "../ui/dialog"
import {asName} from "../ui/form"
import type {Loaded} from "../ui/hooks"
import {say} from "../ui/notes"
import {Admin, Await, Buttons, Entitled, Hint, LongTable, Section, Table} from "../ui/parts"
import {allVMs} from "../vm/inventory"
import type {Target} from "./targets"

type Job = Schema["BackupJob"]
export type Status = Schema["BackupStatus"]

export const settings = "_settings"
const periods = ["last", "daily", "weekly", "monthly", "yearly"] as const

const days = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"].map(day => [day, sentence(day)] as const)

const selection = (j: Job) =>
	(join(...(j.vms ?? []), ...(j.tags?.map(t => `tag ${t}`) ?? [])) || "all") +
	(j["except-tags"] ? ` except tag ${join(...j["except-tags"])}` : "")
const schedule = (j: Job) =>
	j.every ? `every ${j.every}` : `${join(...(j.days ?? [])) || "daily"} at ${join(...(j.at ?? []))} ${j.zone}`
const retention = (j: Job) => join(...periods.map(p => j[`keep-${p}`] && `${j[`keep-${p}`]} ${p}`)) || "all"
const checks = (j: Job) =>
	join(
		j["verify-within"] !== "never" && `verifies within ${j["verify-within"] ?? "28d"}`,
		j["test-every"] && `tests every ${j["test-every"]}`,
	) || "none"

function edit(targets: Target[], old?: Job) {
	const j: Job = old ?? {
		target: targets[0]?.name ?? "",
		at: ["02:00"],
		zone: Intl.DateTimeFormat().resolvedOptions().timeZone,
		"keep-daily": 7,
		"keep-weekly": 4,
	}
	const text = (all?: string[]) => all?.join(", ") ?? "",
		kept = (p: (typeof periods)[number]) => String(j[`keep-${p}`] ?? "")
	return dialog({
		title: old ? `Backup job ${old.name}` : "New backup job",
		yes: old ? "Save" : "Add",
		values: {
			name: j.name ?? "",
			target: j.target,
			vms: text(j.vms),
			tags: text(j.tags),
			"except-tags": text(j["except-tags"]),
			"skip-disks": text(j["skip-disks"]),
			settings: j.settings ?? true,
			kind: j.every ? "every" : "at",
			at: text(j.at),
			days: text(j.days),
			every: j.every ?? "4h",
			zone: j.zone ?? "",
			rate: j.rate ?? 0,
			"warn-after": j["warn-after"] ?? "",
			"verify-within": j["verify-within"] ?? "",
			"test-every": j["test-every"] ?? "",
			"test-pool": j["test-pool"] ?? "",
			notes: j.notes ?? "",
			summary: j.summary ?? "never",
			"summary-to": text(j["summary-to"]),
			"keep-last": kept("last"),
			"keep-daily": kept("daily"),
			"keep-weekly": kept("weekly"),
			"keep-monthly": kept("monthly"),
			"keep-yearly": kept("yearly"),
		},
		body: f => (
			<>
				<div class="pair">
					{!old && f.text("name", "Name", asName)}
					{f.select(
						"target",
						"Target",
						targets.map(t => t.name!),
						{required: true},
					)}
				</div>
				{f.several(
					"vms",
					"VMs",
					allVMs().map(vm => vm.name),
				)}
				{f.text("tags", "VMs with the tags", {offer: offers.tags})}
				<Hint>With neither, the job takes all VMs, also later ones.</Hint>
				<div class="pair">
					{f.text("except-tags", "Except those with the tags", {offer: offers.tags})}
					{f.text("skip-disks", "Excluded disks", {offer: offers.volumesOfVMs, placeholder: "VM:VOLUME"})}
				</div>
				{f.check("settings", "Include the host configuration")}
				<div class="pair">
					{f.select("kind", "Runs", [
						["at", "At times of day"],
						["every", "At an interval"],
					])}
					{f.text("zone", "Time zone")}
				</div>
				{f.values.kind === "every" ? (
					f.text("every", "Interval", {required: true})
				) : (
					<>
						{f.text("at", "Times", {required: true, placeholder: "HH:MM"})}
						{f.several("days", "Days", days, {help: "With none ticked: every day."})}
					</>
				)}
				<div class="pair">{periods.map(p => f.number(`keep-${p}`, `Keep ${p}`, 0, 1000))}</div>
				<Hint>A backup stays if any of these keeps it. With none, all stay.</Hint>
				<div class="pair">
					{f.text("verify-within", "Read all data back within", {placeholder: "28d, or never"})}
					{f.text("test-every", "Boot a restored copy every", {placeholder: "such as 7d"})}
				</div>
				{f.values["test-every"] &&
					f.text("test-pool", "Pool for the copies", {offer: offers.pools, placeholder: "as in the backup"})}
				<div class="pair">
					{f.size("rate", "Rate per node and second", 1024, {placeholder: "no limit", unit: 2 ** 20})}
					{f.text("warn-after", "Warn when overdue for", {placeholder: "12h"})}
				</div>
				{f.area("notes", "Notes of each backup", 2, {
					help: "{{vm}}, {{tags}}, {{job}}, {{node}} and {{cluster}} stand for their values.",
				})}
				<div class="pair">
					{f.select("summary", "Send a summary", [
						["never", "Never"],
						["on-failure", "After a run with problems"],
						["always", "After each run"],
					])}
					{f.values.summary !== "never" &&
						f.text("summary-to", "To the receivers", {offer: offers.receivers, placeholder: "all that get warnings"})}
				</div>
			</>
		),
		submit: ({kind, ...v}) =>
			api("PUT /v1/backup-jobs/{name}", {
				name: v.name,
				body: {
					...v,
					vms: words(v.vms),
					// An edited list means the VMs that have these names now.
					"vm-ids": v.vms === text(j.vms) && v["skip-disks"] === text(j["skip-disks"]) ? j["vm-ids"] : undefined,
					tags: words(v.tags),
					"except-tags": words(v["except-tags"]),
					"skip-disks": words(v["skip-disks"]),
					"verify-within": v["verify-within"] || undefined,
					"test-every": v["test-every"] || undefined,
					"test-pool": (v["test-every"] && v["test-pool"]) || undefined,
					notes: v.notes || undefined,
					summary: v.summary === "never" ? undefined : v.summary,
					"summary-to": v.summary === "never" ? undefined : words(v["summary-to"]),
					...(kind === "every" ? {at: [], days: []} : {at: words(v.at), days: words(v.days), every: ""}),
					"keep-last": +v["keep-last"],
					"keep-daily": +v["keep-daily"],
					"keep-weekly": +v["keep-weekly"],
					"keep-monthly": +v["keep-monthly"],
					"keep-yearly": +v["keep-yearly"],
				},
			}).then(reportChange),
	})
}

const remove = (j: Job) =>
	warn(`Delete the backup job ${j.name}?`, "Its backups stay, and nothing prunes them.", "Delete", () =>
		api("DELETE /v1/backup-jobs/{name}", {name: j.name!}).then(reportChange),
	)

async function run(name: string, vms?: string[], notes?: string): Promise<void> {
	const {missing} = await api("POST /v1/backup-jobs/{name}/runs", {name, body: {vms, notes}})
	if (missing?.length)
		throw new Error(`The job ${name} names ${missing.join(", ")}, which no longer exists. It backs up the rest now.`)
	say(`The job ${name} backs up ${vms ?? "its VMs"} now.`)
}

const runWithNotes = (s: Status) =>
	dialog({
		title: `Back up ${s.vm} by ${s.job} now`,
		yes: "Back up",
		values: {notes: ""},
		body: f => f.area("notes", "Notes", 3, {help: "They replace the job's notes for this backup."}),
		submit: v => run(s.job, [s.vm], v.notes || undefined),
	})

// runOneOf backs a VM up by one of the jobs that take it.
export const runOneOf = (vm: string, jobs: Status[]) =>
	dialog({
		title: `Back up ${vm} now`,
		yes: "Back up",
		values: {job: jobs[0]?.job ?? "", notes: ""},
		body: f => (
			<>
				{f.select(
					"job",
					"Job",
					jobs.map(s => [s.job, `${s.job}, to ${s.target}`] as const),
				)}
				{f.area("notes", "Notes", 3, {help: "They replace the job's notes for this backup."})}
			</>
		),
		submit: v => run(v.job, [vm], v.notes || undefined),
	})

export const Jobs = ({jobs, targets = [], changed}: {jobs: Loaded<Job[]>; targets?: Target[]; changed(): void}) => (
	<Section
		title="Jobs"
		actions={
			<Admin
				disabled={!targets.length}
				title={targets.length ? undefined : "Add a target first."}
				run={() => edit(targets).then(changed)}
			>
				New job
			</Admin>
		}
	>
		<Await from={jobs}>
			{all => (
				<Table
					head={["Name", "Target", "VMs", "Schedule", "Keeps", "Checks", ""]}
					none="There is no job, so no VM is backed up."
					rows={all.map(j => [
						j.name,
						j.target,
						selection(j),
						schedule(j),
						retention(j),
						checks(j),
						<Buttons>
							<Entitled to="backup" label={`Run ${j.name} now`} run={() => run(j.name!).then(changed)}>
								Run now
							</Entitled>
							<Admin label={`Edit the job ${j.name}`} run={() => edit(targets, j).then(changed)}>
								Edit
							</Admin>
							<Admin label={`Delete the job ${j.name}`} run={() => remove(j).then(changed)}>
								Delete
							</Admin>
						</Buttons>,
					])}
				/>
			)}
		</Await>
	</Section>
)

export const isBad = (s: Status): boolean => ["failed", "overdue", "damaged", "warning", "uncovered"].includes(s.state)

const ago = (time: string): string => `${span(Math.max(0, Date.now() - Date.parse(time)) / 1000)} ago`
const share = (percent = 0): string => `${percent} % of the data read back`

export const age = (time: string): string => `${moment(time)}, ${ago(time)}`

// verified says when the backups were last read back, and how far the
// verification has come.
export const verified = (time?: string, percent?: number): string =>
	time ? `${moment(time)}, ${share(percent)}` : "never"

const stateNames: Record<string, string> = {none: "not due yet", uncovered: "no job takes it"}

export const StatusTable = ({all, none, changed}: {all: Status[]; none: string; changed(): void}) => (
	<LongTable
		head={["VM", "Job", "Last backup", "Verified", "Next", "State", ""]}
		none={none}
		all={all}
		row={s => [
			s.vm === settings ? "Host configuration" : <a href={to("vms", s.vm, "backups")}>{s.vm}</a>,
			s.job,
			s.made ? (
				<>
					<time>{moment(s.made)}</time>
					<div class="hint">{ago(s.made)}</div>
				</>
			) : (
				"none"
			),
			s.made && (
				<>
					{s.verified ? (
						<>
							<time>{moment(s.verified)}</time>
							<div class="hint">{share(s["verified-percent"])}</div>
						</>
					) : (
						"never"
					)}
					{s.tested && (
						<div class="hint">
							tested <time>{moment(s.tested)}</time>
						</div>
					)}
				</>
			),
			s.job &&
				(Date.parse(s.next) > Date.parse(state.node?.time ?? "") ? (
					<time>{moment(s.next)}</time>
				) : s.state === "running" ? (
					"now"
				) : s.error ? (
					"retry pending"
				) : (
					"due"
				)),
			<>
				<span class={isBad(s) ? "wrong" : s.state === "ok" ? "good" : ""}>{stateNames[s.state] ?? s.state}</span>{" "}
				<span class="long">{s.error ?? s.problem ?? ""}</span>
			</>,
			s.job && (
				<Buttons>
					<Entitled
						to="backup"
						label={`Back up ${s.vm} by ${s.job} now`}
						disabled={s.requested || s.state === "running"}
						run={() => run(s.job, [s.vm]).then(changed)}
					>
						Back up now
					</Entitled>
					<Entitled
						to="backup"
						label={`Back up ${s.vm} by ${s.job} with notes`}
						disabled={s.requested || s.state === "running"}
						run={() => runWithNotes(s).then(changed)}
					>
						With notes
					</Entitled>
				</Buttons>
			),
		]}
	/>
)
