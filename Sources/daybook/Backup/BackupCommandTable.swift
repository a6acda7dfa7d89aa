extension CommandTable {
    static let backupCommands: [Command] = [
        Command(
            words: ["backup"], operands: "DIR", operandCount: 1,
            summary: "copy the log of a running cluster into a directory",
            details:
                "The backup has every event that was acknowledged before the command started. DIR "
                + "is created\n"
                + "or updated: only missing segments are copied. Requires an administrator "
                + "token.",
            flags: Flag.connection + [
                Flag.wait,
                .value(
                    "keep", "N|Nd",
                    "add a dated backup to DIR; keep the newest N, or the last N days"),
                .toggle("verify", "verify the whole backup afterwards (implied by --keep)"),
                .value("pipe", "COMMAND", "pipe the verified backup to COMMAND as a tar archive"),
                .value(
                    "metrics", "FILE", "write Prometheus metrics about the backup to FILE"),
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
            summary: "create a new cluster from a backup or a surviving node",
            details:
                "The new cluster gets a new administrator token. Events keep their sequences and "
                + "times.\n"
                + "By default it has one member: start it with `daybook serve --data NEW`.\n"
                + "DIR is a backup. If a majority of the nodes is lost for good, DIR can be "
                + "the data directory\n"
                + "of a surviving node, which must be stopped. DIR is not changed.",
            flags: [
                .value(
                    "data", "NEW", "data directory to create; must be absent or empty",
                    isRequired: true),
                .value("until", "SEQ", "leave out the events from this sequence on"),
                .toggle("keep-tokens", "keep the old cluster's tokens valid"),
                .value("genesis", "FILE", "genesis file of the new cluster, from `init cluster`"),
                .value("node", "ID", "id of the member to restore (default: 1)"),
                .value("members", "ID=HOST:PORT,…", "without --genesis: the new cluster's nodes"),
                .value(
                    "admin-token-file", "FILE", "without --genesis: where to write the new token"),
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
            summary: "verify a backup, a data directory, an export or a proof",
            details:
                "Works offline and changes nothing. Exits with 1 if verification fails.\n"
                + "A proof is a gateway's response to /tlog/proof?sequence=N. With --key, the "
                + "events in a\n"
                + "directory are compared with a signed checkpoint, and those that differ are "
                + "listed.",
            flags: [
                .json, .value("key", "KEY", "the log's public key, from /tlog/vkey"),
                .value(
                    "checkpoint", "FILE",
                    "signed checkpoint to verify against (default: the backup's)"),
                .value("tree", "DIR", "backup that has the signed Merkle tree (default: PATH)"),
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
