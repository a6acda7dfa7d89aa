extension CommandTable {
    static let backupCommands: [Command] = [
        Command(
            words: ["backup"], operands: "DIR", operandCount: 1,
            summary: "copy the log of a running cluster into a directory",
            details:
                "All that was acknowledged before the command began is in it. DIR is made, or brought "
                + "up to\ndate: only segments that it has not yet are copied. Takes an administrator's "
                + "token.",
            flags: Flag.connection + [
                Flag.wait,
                .value(
                    "keep", "N|Nd",
                    "make a dated backup in DIR, and keep the newest N, or those of N days"),
                .toggle("verify", "read all of it afterwards; --keep always does"),
                .value("pipe", "COMMAND", "then hand the verified backup to it, as a tar"),
                .value(
                    "metrics", "FILE", "write when the last good backup was made, for Prometheus"),
                .json,
            ],
            examples: [
                "daybook backup /backup/daybook --token-file admin-token",
                "daybook backup /backup/nightly --keep 14 \\\n"
                    + "    --metrics /var/lib/prometheus/node-exporter/daybook.prom",
                "daybook backup /backup/daybook --to http://gateway:7400 --json",
            ], run: BackupCommand.run),
        Command(
            words: ["restore"], operands: "DIR", operandCount: 1,
            summary: "make a new cluster of a backup, or of the last node of a lost one",
            details:
                "The cluster is a new one, with a new administrator's token; the events keep their "
                + "sequences\nand times. Without --genesis it has one member, and `daybook serve --data "
                + "NEW` runs it.\nDIR is a backup. Where a majority of the nodes is gone for good, it may "
                + "be the directory of\none that is left, which does not run; it stays as it is.",
            flags: [
                .value("data", "NEW", "the node's directory, which is new", isRequired: true),
                .value("until", "SEQ", "leave out the events from this sequence on"),
                .toggle("keep-tokens", "tokens of the backed-up cluster stay valid"),
                .value("genesis", "FILE", "genesis that `init cluster` made for the new cluster"),
                .value("node", "ID", "which member of it this is; 1 by default"),
                .value("members", "ID=HOST:PORT,…", "without --genesis: the new cluster's nodes"),
                .value("admin-token-file", "FILE", "without --genesis: where the token goes"),
                .json,
            ],
            examples: [
                "daybook restore /backup/daybook --data ./restored",
                "daybook restore /backup/daybook --data ./part --until 46120",
                "daybook restore /backup/daybook --data /var/lib/daybook/2 --genesis genesis "
                    + "--node 2",
            ], run: RestoreCommand.run),
        Command(
            words: ["verify"], operands: "PATH", operandCount: 1,
            summary: "say whether a backup, a node's directory, an export or a proof is right",
            details:
                "Reads the files alone and changes nothing. Ends with 1 when something is wrong.\nA proof is "
                + "what a gateway answers to /tlog/proof?sequence=N. With --key a directory's events are\n"
                + "held against those that were signed once, and the ones that differ are named.",
            flags: [
                .json, .value("key", "KEY", "what /tlog/vkey says"),
                .value("checkpoint", "FILE", "what was signed; by default that of the backup"),
                .value("tree", "DIR", "a backup with the tree that was signed; PATH by default"),
            ] + VerifyFlags.all,
            examples: [
                "daybook verify /backup/daybook", "daybook verify /var/lib/daybook/1",
                "daybook verify /var/lib/daybook/1 --tree /backup/daybook --key \"$(cat log.vkey)\"",
                "daybook verify event.tlog-proof --key \"$(cat log.vkey)\"",
                "daybook verify november.tar --key \"$(cat log.vkey)\" --strict",
            ],
            run: VerifyCommand.run),
    ]
}
