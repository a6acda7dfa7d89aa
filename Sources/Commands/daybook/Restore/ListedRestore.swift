import Bytes
import CommandLine
import Diagnosis
import Linux

/// The flags that `restore` takes from the settings of a host of `--cluster-hosts`.
enum ListedRestore {
    static func nextStep(isRehearsal: Bool) -> String {
        guard Installation.local.hasHostList, !isRehearsal else { return "next: start Daybook\n" }
        return
            "next: start Daybook, unless it runs and waits. It accepts events once the other hosts have "
            + "joined it on empty volumes. `daybook health` says what it waits for\n"
    }

    /// A restore into the host's data directory gets its member. Without `--data` it also replaces the
    /// store, and keeps the tokens unless a terminal can be asked.
    static func completing(_ arguments: Arguments) throws -> Arguments {
        guard arguments.value("genesis") == nil,
            arguments.value("members") == nil, Installation.local.hasHostList,
            let data = arguments.value("data")
        else { return arguments }
        let isGiven = arguments.origins["data"] == .flag
        // Only a given directory can be another one than the host's, which may have no such setting.
        let read = Result { try Arguments([], flags: ServiceSettings.flags) }
        guard let settings = isGiven ? try? read.get() : try read.get(),
            let root = settings.value("data"), root == data || Links.areSame(root, data),
            let list = try HostList(settings)
        else { return arguments }
        guard !arguments.isSet("rehearsal") else {
            throw UsageError(
                "\(data) belongs to a host of the cluster, and a rehearsal is a single server: give "
                    + "--data another directory")
        }
        let completed = arguments.setting("members", to: list.soleMember)
        guard !isGiven else { return completed }
        let replacing = completed.setting("replace", to: "true")
        return arguments.value("keep-tokens") != nil || StandardStream.input.isTerminal
            ? replacing : replacing.setting("keep-tokens", to: "true")
    }

    /// The words that the advice adds to `restore SOURCE`. Only in a container does a command share the
    /// variables of the server, whose `arguments` these are.
    static func flags(for list: HostList, root: String, _ arguments: Arguments) -> String {
        let names = ["data", "cluster-hosts", "host-name", "listen", "node-listen"]
        let areVariables = names.compactMap { arguments.origins[$0] }.allSatisfy {
            if case .variable = $0 { true } else { false }
        }
        return Installation.local.isContainer && areVariables
            ? ""
            : " --data \(ShellWord.quoted(root)) --replace --keep-tokens --members "
                + ShellWord.quoted(list.soleMember)
    }
}
