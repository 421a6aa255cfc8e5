// All that can be done to a VM as a whole.
import {api, type Schema, url} from "../api"
import {browseOwn} from "../backup/files"
import {isTemplate, to} from "../format"
import {arrival, isOn, may, seesNode, state} from "../state"
import {type Command, download, offered} from "../ui/commands"
import {withMenu} from "../ui/contextmenu"
import {clone, convert, remove, rename} from "./actions"
import {backUp} from "./backup"
import {createVM} from "./create"
import {downloadBackup, exportOVA} from "./export"
import {copyFile, runCommand, setPassword, trim} from "./guest"
import {type Listed, show} from "./inventory"
import {canMigrate, migrate, moveStorage, offHA} from "./migrate"
import {createOwn, restoreInPlace} from "./owner"
import {type Action, actions, bootOnce, confirmAndAct, type Target} from "./power"
import {protect, unprotect} from "./protection"
import {hasScreen} from "./screen"
import {editFolder} from "./settings"
import {takeSnapshot} from "./snapshots"

type VM = Schema["VM"]

// Known is what the page knows of a VM. Of another node's VM it lacks the definition, and assumes the best.
type Known = Target & Partial<Pick<VM, "definition" | "next">>

// Step is a command that needs the VM's whole description, and the page to show its node.
interface Step extends Omit<Command, "run"> {
	run(vm: VM): unknown
}

const tabs = {
	overview: "Overview",
	screen: "Screen",
	console: "Serial console",
	hardware: "Hardware",
	"cloud-init": "Cloud-init",
	options: "Options",
	snapshots: "Snapshots",
	backups: "Backups",
	firewall: "Firewall",
	tasks: "Tasks",
	log: "Log",
	yaml: "YAML",
}

const mayHaveScreen = ({definition}: Known): boolean => !definition || hasScreen(definition.machine)

// These tabs show what a user who is limited to some VMs cannot read.
const needsNode = ["firewall", "log"]

export const tabsOf = (vm: Known): [id: string, label: string][] =>
	Object.entries(tabs).filter(([id]) => (id === "screen" ? mayHaveScreen(vm) : !needsNode.includes(id) || seesNode()))

const common: Action[] = ["start", "resume", "shutdown", "reboot", "stop"]
const rare: Action[] = ["pause", "hibernate", "discard", "reset", "nmi"]

const power = (vm: Known): Command[] =>
	offered(
		[...common, ...rare].map(
			(a): Command | false =>
				actions[a].can(vm) && {
					label: actions[a].label,
					role: "power",
					look: a === "start" || a === "resume" ? "main" : undefined,
					rare: rare.includes(a),
					run: () => confirmAndAct(vm, a),
				},
		),
	)

function guestSteps({definition, state}: Known): Step[] {
	let refusal: string | undefined
	if (definition && !definition.agent) refusal = "The VM has no guest agent; see Options."
	else if (state !== "running") refusal = "The VM must be running."
	return [
		{label: "Set password", rare: true, refusal, run: setPassword},
		{label: "Run command", rare: true, refusal, run: runCommand},
		{label: "Copy file", rare: true, refusal, run: copyFile},
		{label: "Trim", role: "operate", rare: true, refusal, run: trim},
	]
}

const screenshot = ({name}: VM) => download(url("GET /v1/vms/{name}/screenshot", {name}), `${name}.png`)

function steps(vm: Known): Step[] {
	const stopped = !isOn(vm)
	const unlessStopped = stopped ? undefined : "The VM must be stopped."
	const canChooseBoot = stopped && !vm.hibernated && !isTemplate(vm) && (!vm.definition || !!vm.definition.firmware)
	const isUndeletable = (vm.next ?? vm.definition)?.["delete-protection"]
	const inCluster = !!state.cluster
	return offered<Step>([
		inCluster && {label: "Migrate", role: "migrate", refusal: canMigrate(vm) ? undefined : offHA, run: migrate},
		isTemplate(vm) && {
			label: "New VM from template",
			role: "create",
			look: "main",
			run: ({name}) => (may("administer") ? createVM : createOwn)(name),
		},
		{label: "Back up", run: backUp},
		canChooseBoot && {label: "Start from…", role: "power", rare: true, run: bootOnce},
		!stopped && mayHaveScreen(vm) && {label: "Screenshot", role: "view", rare: true, run: screenshot},
		{label: "New snapshot", role: "snapshot", rare: true, run: takeSnapshot},
		!inCluster && {label: "Migrate to another server", rare: true, run: migrate},
		...guestSteps(vm),
		{label: "Move storage", rare: true, run: moveStorage},
		{label: "Clone", rare: true, run: clone},
		{label: isTemplate(vm) ? "Convert to VM" : "Convert to template", rare: true, refusal: unlessStopped, run: convert},
		{label: "Rename", rare: true, run: rename},
		{label: "Move to a folder", rare: true, run: editFolder},
		inCluster && !vm.protected && {label: "Protect (HA)", rare: true, run: protect},
		inCluster && vm.protected && {label: "Unprotect (HA)", rare: true, run: unprotect},
		{label: "Download a backup", rare: true, run: downloadBackup},
		{label: "Export an OVA", rare: true, run: vm => exportOVA(vm)},
		{label: "Restore a backup", role: "restore", rare: true, refusal: unlessStopped, run: restoreInPlace},
		{label: "Browse a backup", role: "restore", rare: true, run: ({name}) => browseOwn(name)},
		{
			label: "Delete",
			role: isTemplate(vm) ? "administer" : "delete",
			rare: true,
			refusal: isUndeletable ? "Delete protection is on; see Options." : unlessStopped,
			run: remove,
		},
	])
}

// commandsOf is for the VM's own view.
export const commandsOf = (vm: VM): Command[] => [...power(vm), ...steps(vm).map(s => ({...s, run: () => s.run(vm)}))]

// openAndRun shows a VM, and begins a step if the VM's whole description still allows that.
async function openAndRun({name, node, state: was}: Listed, label: string): Promise<void> {
	await arrival(() => show({name, node, state: was}))
	const vm = await api("GET /v1/vms/{name}", {name})
	if (!location.hash.startsWith(to("vms", name))) return // the user has gone elsewhere
	const step = steps(vm).find(s => s.label === label)
	if (!step || step.refusal) throw new Error(step?.refusal ?? `${name} does not offer "${label}".`)
	await step.run(vm)
}

// fromAfar returns the commands of a VM in a list: those that open a tab, those for its power, and the others.
export function fromAfar(vm: Listed): [tabs: Command[], power: Command[], others: Command[]] {
	if (vm.state === "unknown") return [[{label: tabs.overview, run: () => show(vm)}], [], []]
	return [
		tabsOf(vm).map(([id, label]) => ({label, run: () => (id === "overview" ? show(vm) : show(vm, id))})),
		power(vm),
		steps(vm).map(s => ({...s, run: () => openAndRun(vm, s.label)})),
	]
}

const tabsInMenu = [tabs.overview, tabs.screen, tabs.console, tabs.hardware]

export const vmMenu = (vm: Listed) =>
	withMenu(vm.name, () => {
		const [all, ...rest] = fromAfar(vm)
		return [all.filter(c => tabsInMenu.includes(c.label)), ...rest]
	})
