package import CommandLine

extension Flag {
    /// `--wait` of the commands that change the files of all nodes.
    static let waitForNodes: Flag = .toggle(
        "wait", "wait until all reachable nodes are done, and list the unreachable ones")
    package static let reason: Flag = .value(
        "reason", "TEXT", "why you do this; Daybook keeps it permanently")
}
