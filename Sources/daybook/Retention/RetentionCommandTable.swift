extension CommandTable {
    static let waits = Flag.toggle(
        "wait", "return when every node that answers is done, and name the others")
    private static let reason = Flag.value("reason", "TEXT", "why; it stays in the log")

    /// What is kept, and what goes.
    static let retentionCommands: [Command] = [
        Command(
            words: ["compact"], summary: "take away what the policy does not keep",
            details:
                "Goes over everything that was recorded before, on all nodes. Revisions that go "
                + "leave a stub:\nrepeated posts are still recognised. Takes an administrator's "
                + "token.",
            flags: Flag.connection + [
                .value("policy", "POLICY", "latest (default) or newer-than:DAYS"),
                .toggle("dry-run", "say what would go, and change nothing"), waits, .json,
            ],
            examples: [
                "daybook compact --dry-run --token-file admin-token",
                "daybook compact --wait", "daybook compact --policy newer-than:365 --wait --json",
            ], run: CompactCommand.run),
        Command(
            words: ["hold", "add"], operands: "UNIQUE_ID", operandCount: 1,
            summary: "keep all revisions of one event, whatever the policy says",
            flags: Flag.connection + [reason],
            examples: [
                "daybook hold add nightly-import-17 --reason 'case 4711'",
                "daybook hold add --reason audit -- --an-id-with-dashes",
            ], run: HoldCommand.add),
        Command(
            words: ["hold", "list"], summary: "list the legal holds",
            flags: Flag.connection + [.json],
            examples: ["daybook hold list", "daybook hold list --json"], run: HoldCommand.list),
        Command(
            words: ["hold", "remove"], operands: "UNIQUE_ID", operandCount: 1,
            summary: "end a legal hold", flags: Flag.connection,
            examples: [
                "daybook hold remove nightly-import-17",
                "daybook hold remove nightly-import-17 --token-file admin-token",
            ], run: HoldCommand.remove),
        Command(
            words: ["erase"], operands: "[UNIQUE_ID]", operandCount: 1, isLastOptional: true,
            summary: "take events with all their revisions out of the store, for good",
            details:
                "They are hidden at once, and their bytes leave the files of all nodes soon after. The "
                + "unique_ids\nare closed: nothing more is recorded for them. Events under a legal "
                + "hold stay.\nWithout UNIQUE_ID the conditions select events by any of their "
                + "revisions: first see them\nwith --dry-run, then name their number by --at-most.\n"
                + "--search also erases the records of exports, reads and subscriptions that quote "
                + "the text,\nand names whatever else keeps it.",
            flags: Flag.connection + [
                reason,
                .value("search", "TERM", "events that have this text, as in a search"),
                .value("attribute", "NAME", "look for it in this alone, as search does"), .filter,
                .toggle("dry-run", "list the unique_ids that would be erased, and change nothing"),
                .value("at-most", "N", "erase nothing if more unique_ids match"),
                .value(
                    "receipt", "FILE", "save a signed proof of the erasure, for `daybook verify`"),
                waits, .json,
            ],
            examples: [
                "daybook erase nightly-import-17 --reason 'request 12' --wait",
                "daybook erase --search ada@example.com --dry-run",
                "daybook erase --search ada@example.com --at-most 1277 --reason 'request 12'",
            ], run: EraseCommand.run),
    ]
}
