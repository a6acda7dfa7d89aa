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

                Those lines go to standard output, and all else to standard error. Inviting a host again
                voids its earlier line, and so does `member delete`. No host gets a number that was used
                before.

                A server on loopback afterwards listens on all addresses, and its node on the next port.
                It uses the host's full name, and certifies the short one too. If other hosts cannot
                resolve that name, give --host-name. On a member that has lost /etc/daybook/serve.conf,
                the command sets its names and port again.

                Like `host join`, it can be interrupted and repeated, only appends to serve.conf, and
                refuses a host that runs the separate services daybook-node and daybook-gateway.
                """,
            flags: [
                Flag.value("name", "NAME", "a DNS name for clients, which all hosts share"),
                Flag.toggle("replace", "remove each HOST, which must be down, and invite it again"),
                Flag.value(
                    "ca-dir", "DIR",
                    "use the certificate authority in DIR, from `tls make-ca`; all hosts get its key"
                ),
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

                Before it uses the line up, it checks that:
                  - the invited name is an address of this host, unless --behind-nat is given
                  - both hosts have the same release, and clocks within 30 seconds of each other
                  - its two ports are free, and it reaches the running nodes
                  - its own store has only administrative events. That store moves to
                    /var/lib/daybook/before-join, and its dated backups to before-join in their directory

                It copies these settings once from the running inviter, unless this host has its own of
                that kind:
                  - mail, sinks, heartbeat, outbound proxy and witnesses
                  - compact-*, shared-name, console-*, client-registration-url and allowed-origin
                  - tls-certificate and tls-key, if the certificate is for the cluster's DNS name
                The files that these name, up to 1 MiB each, go to /etc/daybook/from-cluster. Nothing
                else is copied, such as trusted-proxy or backup.conf.

                It then waits for the node to catch up, writes this host's admin-token, and warns of
                hosts that clients cannot use. Exits with 0 when the nodes survive the loss of any one,
                or wait for another host. Exits with 3 after 15 seconds without a connection from the
                inviter, or two minutes without progress. The service keeps trying; repeat the command
                with the same line, even if that has expired.
                """,
            flags: [
                Flag.toggle("behind-nat", "join although the invited name is not an address here")
                    .withoutVariable
            ],
            examples: ["daybook host join", "daybook host join --behind-nat"], run: HostJoin.run),
    ]
}
