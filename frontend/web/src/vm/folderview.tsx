// The list of all folders, and the VMs of one.
import {count, size, to} from "../format"
import {type Command, offered} from "../ui/commands"
import {dialog} from "../ui/dialog"
import {useEvents} from "../ui/hooks"
import {Head, Hint, LongTable} from "../ui/parts"
import {file} from "./bulk"
import {asFolder, folderAddress, foldersOf, isIn} from "./folders"
import {allVMs} from "./inventory"
import {SomeVMs} from "./list"

const rename = (folder: string) =>
	dialog({
		title: `Rename the folder ${folder}`,
		yes: "Rename",
		values: {path: folder},
		body: f => (
			<>
				{f.text("path", "Folder", {...asFolder(), help: "Another path moves it. An empty one dissolves it."})}
				<Hint>Its VMs are changed one by one, while this page stays open.</Hint>
			</>
		),
		async submit({path}) {
			const vms = allVMs().filter(vm => isIn(vm, folder))
			await file(vms, "Rename the folder", vm => (path.trim() + vm.folder!.slice(folder.length)).replace(/^\//, ""))
			if (allVMs().some(vm => isIn(vm, path.trim())))
				location.hash = path.trim() ? folderAddress(path.trim()) : to("folders")
		},
	})

function AllFolders() {
	useEvents("vm", "gone", "polled")
	const vms = allVMs()
	const row = (folder: string) => {
		const inside = vms.filter(vm => isIn(vm, folder))
		return [
			<a href={folderAddress(folder)}>{folder}</a>,
			count(inside.length),
			count(inside.filter(vm => vm.state === "running").length),
			count(inside.reduce((sum, vm) => sum + vm.vcpus, 0)),
			size(inside.reduce((sum, vm) => sum + vm.memory, 0)),
			size(inside.reduce((sum, vm) => sum + (vm.storage ?? 0), 0)),
		]
	}
	return (
		<>
			<Head title="Folders" />
			<LongTable
				head={["Folder", "VMs", "Running", "vCPUs", "Memory", "Disks"]}
				none="There is no folder yet. Select VMs in their list, and choose Move to a folder."
				all={foldersOf(vms)}
				row={row}
			/>
		</>
	)
}

export function FolderView({path}: {path: string[]}) {
	const folder = path.join("/")
	if (!folder) return <AllFolders />
	const commands = offered<Command>([{label: "Rename the folder", run: () => rename(folder)}])
	return <SomeVMs key={folder} title={folder} commands={commands} belongs={vm => isIn(vm, folder)} />
}
