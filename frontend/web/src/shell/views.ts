// The views, and the groups in which the navigation lists them.
import type {FunctionComponent} from "preact"
import {AccountView} from "../access/account"
import {AuditView} from "../access/audit"
import {UsersView} from "../access/users"
import {AlertsView} from "../alert/view"
import {BackupsView} from "../backup/view"
import {ClusterView, clusterCommands} from "../cluster/view"
import {Dashboard} from "../dashboard/view"
import {FirewallView} from "../firewall/view"
import {LogView} from "../node/log"
import {NetworkView, networkCommands} from "../node/network"
import {HealthView, NodeView, nodeCommands} from "../node/view"
import {ReplicasView} from "../replica/view"
import {may, seesNode} from "../state"
import {StorageView, storageCommands} from "../storage/view"
import type {Command} from "../ui/commands"
import {AllSnapshots} from "../vm/allsnapshots"
import {FolderView} from "../vm/folderview"
import {listCommands, VMList} from "../vm/list"
import {TasksView} from "./tasks"

export interface View {
	id: string
	label: string
	View: FunctionComponent<{path: string[]}>
	allowed(): boolean
	commands?(): Command[]
	// topics are what the palette also finds the view by. One that is the title of a section leads to that section.
	topics?: string[]
	// ofNode says whether the view, with the rest of its path, shows one node.
	ofNode?(path: string[]): boolean
	// actsOn labels the choice of a node in a view of the whole cluster, whose dialogs make something on one node.
	actsOn?: string
}

const viewer = () => may("view")
const always = () => true
const inTabs = ([tab]: string[]) => !!tab

// The first view of a group gives it its name.
const groups: View[][] = [
	[
		{id: "dashboard", label: "Dashboard", View: Dashboard, allowed: seesNode},
		{id: "alerts", label: "Alerts", View: AlertsView, allowed: seesNode, topics: ["Silences", "Receivers", "Rules"]},
		{id: "tasks", label: "Tasks", View: TasksView, allowed: viewer},
		{id: "log", label: "Log", View: LogView, allowed: seesNode, ofNode: always},
	],
	[
		{id: "vms", label: "VMs", View: VMList, allowed: viewer, commands: listCommands, actsOn: "Import and restore on"},
		{id: "folders", label: "Folders", View: FolderView, allowed: viewer},
		{id: "snapshots", label: "All snapshots", View: AllSnapshots, allowed: viewer},
	],
	[
		{
			id: "storage",
			label: "Storage",
			View: StorageView,
			allowed: seesNode,
			commands: storageCommands,
			ofNode: inTabs,
			actsOn: "Create on",
		},
	],
	[
		{
			id: "network",
			label: "Network",
			View: NetworkView,
			allowed: seesNode,
			commands: networkCommands,
			ofNode: inTabs,
			actsOn: "Create on",
		},
		{id: "firewall", label: "Firewall", View: FirewallView, allowed: seesNode, actsOn: "Edit on"},
	],
	[
		{id: "backups", label: "Backups", View: BackupsView, allowed: seesNode, actsOn: "Restore and test on"},
		{id: "replicas", label: "Replicas", View: ReplicasView, allowed: seesNode, actsOn: "Create on"},
	],
	[
		{
			id: "cluster",
			label: "Cluster",
			View: ClusterView,
			allowed: viewer,
			commands: clusterCommands,
			topics: ["Drain a node"],
			actsOn: "Act through",
		},
		{
			id: "node",
			label: "Node",
			View: NodeView,
			allowed: viewer,
			commands: nodeCommands,
			ofNode: always,
			topics: ["TLS certificates"],
		},
	],
	[
		{
			id: "users",
			label: "Users",
			View: UsersView,
			allowed: () => may("users"),
			topics: ["Groups", "Roles", "Sessions", "API tokens", "Secrets", "Directories", "Login banner"],
		},
		{id: "audit", label: "Audit log", View: AuditView, allowed: () => may("audit")},
	],
	[{id: "health", label: "Health", View: HealthView, allowed: () => may("monitor") && !may("view")}],
]

// The header has the link to it.
const account: View = {id: "account", label: "My account", View: AccountView, allowed: always}

export const allowedGroups = (): View[][] => groups.map(g => g.filter(v => v.allowed())).filter(g => g.length)

export const allowedViews = (): View[] => [...allowedGroups().flat(), account]

// viewOf returns the view with an ID, or else the one with which the user begins.
export function viewOf(id?: string): View {
	const all = allowedViews()
	return [id, "dashboard", "vms"].map(id => all.find(v => v.id === id)).find(v => v) ?? all[0]!
}
