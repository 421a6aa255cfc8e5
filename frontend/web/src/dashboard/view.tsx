// The first view, which says whether all is well.
import {api, type Schema} from "../api"
import {capacity} from "../cluster/capacity"
import {useGathered} from "../cluster/lists"
import {count, percent, sentence, size, to} from "../format"
import {allTasks} from "../shell/activity"
import {Progress} from "../shell/tasks"
import {nodes, siteName, state} from "../state"
import {addressOf, Fill, useAllPools} from "../storage/all"
import {type Loaded, useEvents, useLoad} from "../ui/hooks"
import {type Content, Facts, Head, Working} from "../ui/parts"
import {allVMs} from "../vm/inventory"
import {type Finding, ofAlerts, ofBackups, ofNodes, ofStorage, ofVMs, type Report, titleOf} from "./findings"

const maxLines = 5 // of each list

// In ms. The state of the backups grows with the number of VMs, and a failed one also raises an alert.
const alertsEvery = 5000
const backupsEvery = 60_000

interface Part {
	title: string
	view: string
	report?: Report // absent while it is loaded
	details?: Content
}

// reportOf takes a request that has failed for a finding, since nothing then shows that all is well.
function reportOf<T>({data, error}: Loaded<T>, judge: (data: T) => Report): Report | undefined {
	if (error) return {summary: "Unknown", findings: [{severity: "warning", content: error.message}]}
	return data && judge(data)
}

function lookOf(findings: Finding[], neutral = false): string {
	if (findings.some(f => f.severity === "critical")) return "crashed"
	if (findings.length) return "waiting"
	return neutral ? "stopped" : "running"
}

function Card({title, view, report, details}: Part) {
	const findings =
		report?.findings.toSorted((a, b) => +(b.severity === "critical") - +(a.severity === "critical")) ?? []
	return (
		<section aria-label={title}>
			<h2>
				<a href={to(view)}>{title}</a>
			</h2>
			{report ? <p class={`state ${lookOf(findings, report.neutral)}`}>{report.summary}</p> : <Working />}
			{findings.length > 0 && (
				<ul class="findings">
					{findings.slice(0, maxLines).map(f => (
						<li class={f.severity}>{f.content}</li>
					))}
					{findings.length > maxLines && <li>and {count(findings.length - maxLines)} more</li>}
				</ul>
			)}
			{details}
		</section>
	)
}

function Verdict({parts}: {parts: Part[]}) {
	const troubled = parts.filter(p => p.report?.findings.length)
	if (!troubled.length && parts.some(p => !p.report)) return <span class="verdict none">Checking…</span>
	return (
		<span role="status" class={`verdict state ${lookOf(troubled.flatMap(p => p.report!.findings))}`}>
			{troubled.length ? `Needs attention: ${troubled.map(p => p.title).join(", ")}` : "All is well"}
		</span>
	)
}

const Share = ({of, used, children}: {of: string; used: number; children: Content}) => (
	<span class="fill">
		<meter min={0} max={100} high={85} value={used} aria-label={`Used of the ${of}`} />
		{percent(used)} of {children}
	</span>
)

function Capacity() {
	const {cpus, cpu, memory, free} = capacity()
	const failover = state.cluster?.failover
	return (
		<Facts
			list={[
				[
					"CPU",
					<Share of="CPUs" used={cpu}>
						{cpus === 1 ? "1 CPU" : `${count(cpus)} CPUs`}
					</Share>,
				],
				[
					"RAM for VMs",
					<Share of="RAM" used={(100 * (memory - free)) / Math.max(1, memory)}>
						{size(memory)}
					</Share>,
				],
				["Failover reserve", nodes().length > 1 && (failover ? `for ${failover} of the nodes` : "none")],
			]}
		/>
	)
}

function FullestPools({all = []}: {all?: Schema["Pool"][]}) {
	const fullest = all.filter(p => p.size > 0).sort((a, b) => a.free / a.size - b.free / b.size)
	return (
		<dl class="facts">
			{fullest.slice(0, maxLines).map(p => (
				<>
					<dt>
						<a href={addressOf(p)}>{titleOf(p)}</a>
					</dt>
					<dd>
						<Fill pool={p} />
					</dd>
				</>
			))}
		</dl>
	)
}

function tasksPart(): Part {
	const running = allTasks().filter(t => t.state === "running")
	return {
		title: "Tasks",
		view: "tasks",
		report: {
			summary: running.length ? `${running.length} running` : "None is running",
			findings: [],
			neutral: !running.length,
		},
		details: running.slice(0, maxLines).map(t => (
			<p key={t.id} class="fill">
				{sentence(t.what)} <Progress {...t} />
			</p>
		)),
	}
}

export function Dashboard() {
	useEvents("vm", "gone", "load", "polled", "connection", "task", "tray")
	const pools = useAllPools()
	const alerts = useLoad(() => api("GET /v1/alerts"), [], alertsEvery)
	const backups = useGathered(o => api("GET /v1/backup-status", {...o, query: {uncovered: true}}), 0, backupsEvery)
	const parts: Part[] = [
		{title: "Nodes", view: state.cluster ? "cluster" : "node", report: ofNodes(), details: <Capacity />},
		{title: "Storage", view: "storage", report: reportOf(pools, ofStorage), details: <FullestPools {...pools.data} />},
		{title: "VMs", view: "vms", report: ofVMs(allVMs())},
		{title: "Backups", view: "backups", report: reportOf(backups, ofBackups)},
		{title: "Alerts", view: "alerts", report: reportOf(alerts, ofAlerts)},
		tasksPart(),
	]
	return (
		<>
			<Head title={siteName()}>
				<Verdict parts={parts} />
			</Head>
			<div class="columns dashboard">
				{parts.map(p => (
					<Card key={p.title} {...p} />
				))}
			</div>
		</>
	)
}
