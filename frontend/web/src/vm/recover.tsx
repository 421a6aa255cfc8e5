// The dialog that starts the VM of a lost node on another node.
import {api, finished} from "../api"
import {visit} from "../state"
import {dialog} from "../ui/dialog"
import {say} from "../ui/notes"
import {Hint} from "../ui/parts"
import {otherNodes} from "./migrate"

export function recover({name, node: lost, template}: {name: string; node?: string; template?: boolean}) {
	const verb = template ? "Move" : "Start"
	const others = otherNodes(lost)
	return dialog({
		title: `${verb} ${name} ${template ? "to" : "on"} another node`,
		yes: verb,
		values: {to: others[0]?.[0] ?? "", force: false},
		body: f => (
			<>
				{f.select("to", "New node", others)}
				{f.check("force", `I have made sure that ${lost} is off`)}
				<Hint>
					Ringo locks {lost} out of the VM's shared disks{!template && ", and the VM boots as after a power cut"}.
					Without such disks, it needs your confirmation that {lost} is off.
				</Hint>
			</>
		),
		async submit({to: node, force}) {
			const task = await api("POST /v1/vms/{name}/recover", {name, node, body: {start: true, force}})
			await finished(task.id, node)
			say(`${name} ${template ? "is" : "runs"} on ${node}.`)
			visit(node)
		},
	})
}
