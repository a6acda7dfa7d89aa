extension CommandTable {
    static let upgradeCommands: [Command] = [
        Command(
            words: ["settings"], operands: "[NAME=VALUE]", operandCount: 1, isLastOptional: true,
            summary: "show or change what holds for the whole cluster",
            details:
                "record_reads: searches, reads and replays of events are on record, as exports always "
                + "are.\nTakes an administrator's token.",
            flags: Flag.connection + [.json],
            examples: [
                "daybook settings --token-file admin-token",
                "daybook settings record_reads=true --token-file admin-token",
            ], run: SettingsCommand.run),
        Command(
            words: ["upgrade", "status"],
            summary: "show what each node speaks, and whether an upgrade can be finished",
            details: "Nodes and gateways of two releases run side by side until it is.",
            flags: Flag.connection + [.json],
            examples: [
                "daybook upgrade status --token-file admin-token",
                "daybook upgrade status --to http://gateway:7400 --json",
            ], run: UpgradeCommand.status),
        Command(
            words: ["upgrade", "finish"],
            summary: "give the log the newest rules, once all run the new release",
            details:
                "From then on no node can go back to the older release, and those that run it are "
                + "refused.\nRefused while a node runs it or is not heard. Takes an administrator's "
                + "token.",
            flags: Flag.connection + [.json],
            examples: [
                "daybook upgrade finish --token-file admin-token",
                "daybook upgrade finish --to http://gateway:7400 --json",
            ], run: UpgradeCommand.finish),
    ]
}
