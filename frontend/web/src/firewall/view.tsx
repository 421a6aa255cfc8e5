// The firewall groups and address sets, and one group with its rules.
import {api, type Schema} from "../api"
import {count, sentence, to} from "../format"
import {warningsOf} from "../remedies"
import {here} from "../route"
import {state} from "../state"
import {useEvents, useLoad} from "../ui/hooks"
import {Admin, Await, Button, Buttons, Facts, Head, Hint, Section, Table, Tags, Wrong} from "../ui/parts"
import {
	type Direction,
	deleteGroup,
	deleteSet,
	editGroup,
	editRule,
	editSet,
	type Group,
	moveRule,
	removeRule,
	testPacket,
} from "./dialogs"

const rules = (list: unknown[] = []): string =>
	list.length ? `${count(list.length)} ${list.length === 1 ? "rule" : "rules"}` : "no rules"
const Warnings = ({of: g}: {of: Group}) => (
	<Wrong>
		{warningsOf(g)
			.map(w => `${sentence(w)}.`)
			.join("\n")}
	</Wrong>
)

// test opens the dialog that tests a connection. It lists the VMs in first
// before all others.
const test = (first: string[]) =>
	testPacket([
		...new Set([...first, ...[...state.vms.keys(), ...(state.cluster?.vms.map(vm => vm.name) ?? [])].sort()]),
	])

function Rules({group: g, direction}: {group: Group; direction: Direction}) {
	const all = g[direction] ?? [],
		hits = g[`${direction}-hits`],
		what = `${direction}bound rule`
	return (
		<Section
			title={direction === "in" ? "Inbound" : "Outbound"}
			actions={
				<Admin label={`Add an ${what}`} run={() => editRule(g, direction)}>
					Add a rule
				</Admin>
			}
		>
			<Table
				head={["Rule", "Action", "Services", direction === "in" ? "From" : "To", "Hits", "Comment", ""]}
				none={`No rules: this group drops no ${direction}bound connection.`}
				rows={all.map((r, i) => [
					i + 1,
					r.allow ? "Allow" : "Deny",
					(r.allow ?? r.deny)?.join(", "),
					<span class="long">{(r.from ?? r.to)?.join(", ") ?? "any"}</span>,
					count(hits?.[i] ?? 0),
					<span class="long">{r.comment}</span>,
					<Buttons>
						<Admin label={`Move ${what} ${i + 1} up`} disabled={i === 0} run={() => moveRule(g, direction, i - 1)}>
							↑
						</Admin>
						<Admin
							label={`Move ${what} ${i + 1} down`}
							disabled={i === all.length - 1}
							run={() => moveRule(g, direction, i)}
						>
							↓
						</Admin>
						<Admin label={`Edit ${what} ${i + 1}`} run={() => editRule(g, direction, i)}>
							Edit
						</Admin>
						<Admin label={`Remove ${what} ${i + 1}`} run={() => removeRule(g, direction, i)}>
							Remove
						</Admin>
					</Buttons>,
				])}
			/>
			{all.length > 0 && <Hint>The first rule that matches decides. What no group of a NIC allows is dropped.</Hint>}
		</Section>
	)
}

const OneGroup = ({group: g}: {group: Group}) => (
	<>
		<Head title={`Firewall group ${g.name}`}>
			<Buttons>
				<Button run={() => test(g.vms ?? [])}>Test a connection</Button>
				<Admin label={`Edit ${g.name}`} run={() => editGroup(g)}>
					Edit
				</Admin>
				<Admin label={`Delete ${g.name}`} run={() => deleteGroup(g)}>
					Delete
				</Admin>
			</Buttons>
		</Head>
		<Warnings of={g} />
		<Section title="Summary">
			<Facts
				list={[
					["Tags", g.tags ? <Tags tags={g.tags} /> : "none"],
					[
						"VMs",
						g.vms?.map((vm, i) => (
							<>
								{i > 0 && ", "}
								<a href={to("vms", vm)}>{vm}</a>
							</>
						)) ?? "none",
					],
					["Priority", g.priority],
					["Logs dropped packets", g.log ? "yes" : "no"],
				]}
			/>
		</Section>
		<Rules group={g} direction="in" />
		<Rules group={g} direction="out" />
	</>
)

const AllGroups = ({firewall: {groups, "address-sets": sets}}: {firewall: Schema["Firewall"]}) => (
	<>
		<Head title="Firewall">
			<Buttons>
				<Button run={() => test(groups.flatMap(g => g.vms ?? []))}>Test a connection</Button>
				<Admin run={() => editGroup()}>New group</Admin>
			</Buttons>
		</Head>
		<Section title="Groups">
			<Table
				head={["Name", "Tags", "Priority", "Inbound", "Outbound", "VMs", "Warnings"]}
				none="There is no group, so no VM has a firewall."
				rows={groups.map(g => [
					<a href={here("firewall", g.name)}>{g.name}</a>,
					<Tags tags={g.tags} />,
					String(g.priority ?? 0),
					rules(g.in),
					rules(g.out),
					count(g.vms?.length ?? 0),
					g.warnings && <span class="wrong">{g.warnings.length}</span>,
				])}
			/>
		</Section>
		<Section title="Address sets" actions={<Admin run={() => editSet()}>New address set</Admin>}>
			<Table
				head={["Name", "Addresses", "Used by", ""]}
				none="An address set gives a list of addresses a name, for rules."
				rows={sets.map(s => [
					s.name,
					<span class="long">
						{s.addresses.slice(0, 16).join(", ")}
						{s.addresses.length > 16 && ` and ${count(s.addresses.length - 16)} more`}
					</span>,
					s.groups?.join(", "),
					<Buttons>
						<Admin label={`Edit ${s.name}`} run={() => editSet(s)}>
							Edit
						</Admin>
						<Admin label={`Delete ${s.name}`} run={() => deleteSet(s.name)}>
							Delete
						</Admin>
					</Buttons>,
				])}
			/>
		</Section>
	</>
)

export function FirewallView({path: [name]}: {path: string[]}) {
	const now = useLoad(() => api("GET /v1/firewall"), [useEvents("settings"), name], 5000)
	return (
		<Await from={now}>
			{firewall => {
				const group = firewall.groups.find(g => g.name === name)
				return (
					<>
						<Wrong>
							{firewall.missing &&
								`Hits and VMs are incomplete, since these nodes do not answer: ${firewall.missing.join(", ")}.`}
						</Wrong>
						{group ? <OneGroup group={group} /> : <AllGroups firewall={firewall} />}
					</>
				)
			}}
		</Await>
	)
}
