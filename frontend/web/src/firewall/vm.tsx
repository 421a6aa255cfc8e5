// The firewall as one VM has it: the rules of each NIC in their order, and what it has dropped.
import {api, type Schema} from "../api"
import {count} from "../format"
import {VMLog} from "../node/log"
import {here} from "../route"
import {useEvents, useLoad} from "../ui/hooks"
import {Await, Button, Hint, Section, Table} from "../ui/parts"
import {nicPort} from "../vm/devices"
import {type Direction, type Group, testPacket} from "./dialogs"

const groupLink = (name: string) => <a href={here("firewall", name)}>{name}</a>

function rowsOf(groups: Group[], direction: Direction) {
	const way = direction === "in" ? "Inbound" : "Outbound"
	const rules = groups.flatMap(g =>
		(g[direction] ?? []).map((r, i) => [
			way,
			r.allow ? "Allow" : "Deny",
			(r.allow ?? r.deny)?.join(", "),
			<span class="long">{(r.from ?? r.to)?.join(", ") ?? "any"}</span>,
			<>
				{groupLink(g.name)}, rule {i + 1}
			</>,
		]),
	)
	return [...rules, [way, rules.length ? "Deny" : "Allow", "any", "any", "by default"]]
}

function NICRules({state, all}: {state?: Schema["NICFirewall"]; all: Group[]}) {
	if (!state)
		return (
			<p class="none">
				No group applies to it, so nothing is dropped. A group of the <a href={here("firewall")}>firewall</a> applies if
				it has one of the VM's tags, or if the NIC names it.
			</p>
		)
	const missing = state.groups.filter(name => !all.some(g => g.name === name))
	if (missing.length) return <p class="wrong">It drops everything, since there is no group {missing.join(", ")}.</p>
	const groups = state.groups.map(name => all.find(g => g.name === name)!)
	return (
		<>
			<Table
				head={["Direction", "Action", "Services", "Peers", "Group"]}
				rows={[...rowsOf(groups, "in"), ...rowsOf(groups, "out")]}
			/>
			<Hint>
				The first rule that matches decides. Packets denied since the VM's start: {count(state.denied)}.
				{!groups.some(g => g.log) && " To see some of them below, turn the log of one of these groups on."}
			</Hint>
		</>
	)
}

export function VMFirewall({vm, details}: {vm: Schema["VM"]; details?: Schema["VMDetails"]}) {
	const firewall = useLoad(() => api("GET /v1/firewall", {query: {local: true}}), [useEvents("settings")])
	const nics = vm.definition.nics ?? []
	if (!nics.length) return <p class="none">It has no NICs.</p>
	if (vm.protected && details && !details.node)
		return (
			<p class="none">
				An HA VM that is off is on no node, so its rules are not in effect. Its tags and NICs name its groups.
			</p>
		)
	return (
		<Await from={firewall}>
			{({groups}) => (
				<>
					{details &&
						nics.map((nic, i) => (
							<Section title={`NIC ${i}, ${nicPort(nic)}`}>
								<NICRules state={details.nics[i]?.firewall} all={groups} />
							</Section>
						))}
					<Section
						title="Dropped packets"
						actions={<Button run={() => testPacket([vm.name])}>Test a connection</Button>}
					>
						<VMLog vm={vm} about="the firewall" />
					</Section>
				</>
			)}
		</Await>
	)
}
