// An upgrade that is not final, and its finalization.
import {api} from "../api"
import {changed, state} from "../state"
import {dialog} from "../ui/dialog"
import {say} from "../ui/notes"
import {Admin, Section} from "../ui/parts"

async function finalize(): Promise<void> {
	const plan = await api("POST /v1/cluster/finalize", {body: {"dry-run": true}})
	await dialog({
		title: `Make the upgrade to ${plan.to} final?`,
		yes: "Finalize",
		values: {},
		body: () => (
			<>
				<p>This cannot be undone. Afterwards:</p>
				<ul>
					{plan.effects?.map(text => (
						<li>{text}</li>
					))}
				</ul>
			</>
		),
		async submit() {
			const {behind} = await api("POST /v1/cluster/finalize", {body: {}})
			changed("polled")
			say(`The upgrade is final.${behind ? ` These nodes follow when they are back: ${behind.join(", ")}.` : ""}`)
		},
	})
}

export const Upgrade = ({node = state.node}: {node?: typeof state.node}) =>
	node?.["can-go-back"] ? (
		<Section title="The upgrade is not final" actions={<Admin run={finalize}>Finalize</Admin>}>
			<p>
				An update to release {node.level} goes back, with all data. The settings of later releases are refused until you
				finalize the upgrade.
			</p>
		</Section>
	) : null
