import CommandLine

/// The help and flags of `daybook host invite` and `host join`.
enum HostCommand {
    static let commands: [Command] = [
        Command(
            words: ["host", "invite"], operands: "[HOST…]", operandCount: 1, isLastOptional: true,
            repeatsLast: true, summary: "invite other hosts to form a cluster with this one",
            details: """
                Run it as root where the service daybook-serve runs. It turns on HTTPS, which restarts
                the service once, and prints a line for each HOST to paste into `daybook host join`.
                A line works for an hour, and yields all keys of the cluster.
                Without HOST it only turns on HTTPS.
                """,
            flags: [
                Flag.value("name", "NAME", "a DNS name for clients, which all hosts share"),
                Flag.toggle("replace", "remove each HOST, which must be down, and invite it again"),
                Flag.value(
                    "ca-dir", "DIR",
                    "use the authority in DIR, from `tls make-ca`; all hosts get its key"),
                Flag.value(
                    "host-name", "NAME",
                    "the name at which others reach this host (default: its host name)"),
            ].map(\.withoutVariable),
            examples: [
                "daybook host invite db2.example.com db3.example.com --name audit.example.com",
                "daybook host invite --replace db2.example.com",
            ], run: HostInvite.run),
        Command(
            words: ["host", "join"], summary: "join the cluster that invited this host",
            details: """
                Run it as root. It reads this host's line of `daybook host invite` from a prompt or
                standard input, fetches the cluster's keys and settings, and starts daybook-serve.
                An unused store is moved aside, and one with events is refused.
                If it is interrupted, run it again with the same line.
                """,
            flags: [
                Flag.toggle("behind-nat", "join although the invited name is not an address here")
                    .withoutVariable
            ],
            examples: ["daybook host join", "daybook host join --behind-nat"], run: HostJoin.run),
    ]
}
