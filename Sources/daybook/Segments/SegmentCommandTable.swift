extension CommandTable {
    static let segmentCommands: [Command] = [
        Command(
            words: ["segment", "list"],
            summary: "list a node's segments and how much of each is live",
            details: "Only reads files, so it is safe while the node is running.",
            flags: [data, .json],
            examples: [
                "daybook segment list --data /var/lib/daybook/1",
                "daybook segment list --data ./daybook-data --json",
            ], run: SegmentListCommand.run),
        Command(
            words: ["segment", "inspect"], operands: "FILE|FIRST-INDEX", operandCount: 1,
            summary: "show a segment's header, entries and any damage",
            details: "Exits with 1 if the segment is damaged.",
            flags: [
                .value("data", "DIR", "the node's data directory; not needed if FILE is a path"),
                .toggle("entries", "one line for each entry"), .json,
            ],
            examples: [
                "daybook segment inspect 1 --data /var/lib/daybook/1",
                "daybook segment inspect --entries /var/lib/daybook/1/00000000000000000001.segment",
            ], run: SegmentInspectCommand.run),
        Command(
            words: ["segment", "verify"],
            summary: "check every byte of a data directory for damage",
            details:
                "Only reads files, so it is safe while the node is running. Exits with 1 if a file "
                + "is damaged.",
            flags: [data, .json],
            examples: [
                "daybook segment verify --data /var/lib/daybook/1",
                "daybook segment verify --data ./daybook-data --json",
            ], run: SegmentVerifyCommand.run),
    ]

    private static let data = Flag.value(
        "data", "DIR", "directory of a node, or of `daybook serve`", isRequired: true)
}
