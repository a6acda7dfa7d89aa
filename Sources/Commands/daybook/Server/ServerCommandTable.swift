import CommandLine

/// The help and flags of `serve`, `node`, `gateway` and `init`.
enum ServerCommandTable {
    static let commands: [Command] = [
        Command(
            words: ["serve"], summary: "start the server and its web console",
            details: """
                Only --data is needed. The first start creates DIR, and in it the file admin-token,
                with which you log in. Other computers can connect only if you set --listen.

                No store is created while the place of the nightly backups has any, a DAYBOOK_ variable
                is misspelt, or a cluster's secret is set without its hosts. In a container, a new store
                serves HTTPS.

                It is a node and a gateway in one process, so the help of those two commands applies
                too. Each of the two gets the whole of --query-memory-mib.

                With --host-name, the certificate is in DIR/tls. Loopback clients may still use plain
                HTTP; with --insecure-plain-http and no --tls-certificate, all may. With --node-listen,
                members speak TLS, and each starts without waiting for the others. An empty DIR then
                counts as a lost disk, and is refused.
                """,
            flags: [
                .value("data", "DIR", "where events and settings are kept", isRequired: true),
                config, listen,
                requestDeadline, clientRegistration, consoleURL, consoleApplication,
                electionTimeout, compactEvery, compactPolicy,
                segmentBytes, scrubPeriod, uncompressedSegments, columns, readers, fetchRate,
                checkpointPeriod,
                NightlyBackup.flag,
            ] + MemberFlags.all + HostList.flags + AbuseFlags.all + TLSFlags.web + MailFlags.all
                + SinkFlags.all
                + WitnessFlags.all
                + OutboundFlags.all + HeartbeatFlags.all,
            examples: [
                "daybook serve --data ./daybook-data",
                "daybook serve --data /var/lib/daybook --listen 0.0.0.0:7400 \\\n"
                    + "    --tls-certificate web.pem --tls-key web.key",
                "daybook serve --data /var/lib/daybook --cluster-hosts db1,db2,db3 \\\n"
                    + "    --cluster-secret-file secret",
            ], run: server("serve", ServeCommand.run)),
        Command(
            words: ["node"], summary: "run a storage node",
            details: """
                Use the same --election-timeout-ms and --compact-every on all nodes; --segment-bytes may
                differ. The heartbeat interval is a fifth of the election timeout, and distant peers get
                a longer timeout. The variable of --nodes is DAYBOOK_MOVED_NODES.

                --query-memory-mib is at most a quarter of the control group's limit. --readers is 1 to
                64. Its default is one for each core that the process may use, but at most one for each
                32 MiB of --query-memory-mib. Each reader has its own buffers, and up to 64 open files.
                The scrub reads at most 8 MiB/s, whatever --scrub-period-s is.
                """,
            flags: [
                .value("data", "DIR", "data directory, created by `init node`", isRequired: true),
                config,
                .value(
                    "listen", "ADDRESS",
                    "address to listen on (default: the member's address; required for a node that "
                        + "joins)"),
                .value(
                    "nodes", "ID=ADDRESS,…",
                    "new addresses of moved members, until `member move` records them",
                    variable: "DAYBOOK_MOVED_NODES"),
                .value(
                    "founding", "FILE",
                    "file from `daybook setup` that lets the first start create DIR; it is then "
                        + "deleted"),
                .value("genesis", "FILE", "the cluster's genesis file, for --founding"),
                electionTimeout, compactEvery, compactPolicy, segmentBytes, scrubPeriod,
                uncompressedSegments, columns, readers,
                .value("query-memory-mib", "N", "memory for columns", standard: "256"),
                fetchRate, checkpointPeriod,
            ] + TLSFlags.peers + TLSFlags.monitor,
            examples: [
                "daybook node --data /var/lib/daybook/1",
                "daybook node --data /var/lib/daybook/1 --nodes 1=10.1.0.1:7401,2=10.1.0.2:7401",
                "daybook node --data /var/lib/daybook/1 --listen 0.0.0.0:7401 --peer-ca ca.pem \\\n"
                    + "    --peer-certificate node-1.pem --peer-key node-1.key",
            ], run: server("node", ServerCommands.runNode)),
        Command(
            words: ["gateway"], summary: "run an HTTP gateway in front of a cluster",
            details: """
                Rate limits apply per gateway, and allow a burst of two seconds' worth. Those of tokens,
                and of clients behind a trusted proxy, apply per loop. Local processes are exempt from
                both limits, except behind a trusted proxy. Reads that queue behind other responses wait
                up to five times --request-deadline-ms.

                The files of --sink-secrets are read for each request, the Mandrill key only at the
                start. --smtp-ca makes verified TLS mandatory.
                """,
            flags: [
                genesis, config, listen, requestDeadline, clientRegistration, consoleURL,
                consoleApplication,
                .value(
                    "nodes", "[ID=]ADDRESS,…",
                    "addresses of the members (default: those in the genesis file)"),
                .value(
                    "loops", "N", "threads that serve clients (default: half the cores, at most 8)"),
            ] + AbuseFlags.all + TLSFlags.web + TLSFlags.peers + MailFlags.all
                + SinkFlags.all + WitnessFlags.all + OutboundFlags.all + HeartbeatFlags.all,
            examples: [
                "daybook gateway --genesis genesis --listen 127.0.0.1:7400",
                "daybook gateway --genesis genesis --nodes a:7401,b:7401,c:7401",
                "daybook gateway --genesis genesis --nodes 4=d:7401,5=e:7401",
                "daybook gateway --genesis genesis --mandrill-key-file mandrill-key",
                "daybook gateway --genesis genesis --trusted-proxy 10.0.0.0/24 \\\n"
                    + "    --access-log /var/log/daybook/access.log",
            ], run: server("gateway", ServerCommands.runGateway)),
        Command(
            words: ["init", "cluster"], summary: "create a cluster's genesis file and first token",
            flags: [
                genesis,
                .value(
                    "admin-token-file", "FILE", "output file for the administrator token",
                    isRequired: true),
                .value("members", "ID=HOST:PORT,…", "the initial members", isRequired: true),
            ],
            examples: [
                "daybook init cluster --genesis genesis --admin-token-file admin-token \\\n"
                    + "    --members 1=10.0.0.1:7401,2=10.0.0.2:7401,3=10.0.0.3:7401",
                "daybook init cluster --genesis g --admin-token-file t "
                    + "--members 1=127.0.0.1:7401",
            ], run: exiting(ServerCommands.initializeCluster)),
        Command(
            words: ["init", "node"], summary: "create a node's data directory",
            flags: [
                genesis, .value("node", "ID", "the node's member id", isRequired: true),
                .value("data", "DIR", "data directory to create", isRequired: true),
                .toggle("join", "join an existing cluster, which adds the node with `member add`"),
            ],
            examples: [
                "daybook init node --genesis genesis --node 1 --data /var/lib/daybook/1",
                "daybook init node --genesis genesis --node=2 --data=./two",
                "daybook init node --genesis genesis --node 4 --data /var/lib/daybook/4 --join",
            ], run: exiting(ServerCommands.initializeNode)),
    ]

    private static let genesis = Flag.value(
        "genesis", "FILE", "the cluster's genesis file", isRequired: true)
    private static let config = Flag.value(
        "config", "FILE",
        "configuration file of `name = value` lines; flags and variables override it")
    private static let listen = Flag.value(
        "listen", "ADDRESS", "address to listen on", standard: ServerCommands.defaultListenAddress)
    private static let requestDeadline = Flag.value(
        "request-deadline-ms", "N", "how long a request may wait before it fails", standard: "5000")
    private static let clientRegistration = Flag.value(
        "client-registration-url", "URL",
        "page to which a login sends users who still have to register")
    private static let consoleURL = Flag.value(
        "console-url", "URL", "public URL of the web console, for links in alerts")
    private static let consoleApplication = Flag.value(
        "console-application", "SLUG",
        "application that console users log in to (default: ask them)")
    private static let electionTimeout = Flag.value(
        "election-timeout-ms", "N",
        "with several servers: how long the leading one may be silent before another takes over",
        standard: "500")

    private static let compactEvery = Flag.value(
        "compact-every", "TIME",
        "how often a compaction runs, such as 24h or 7d (default: never)")
    private static let compactPolicy = Flag.value(
        "compact-policy", "POLICY", "latest[:DAYS], newer-than:DAYS or expire:DAYS",
        standard: "latest")
    private static let segmentBytes = Flag.value(
        "segment-bytes", "N", "size of each data file; lower it for small disks",
        standard: "16777216")
    private static let scrubPeriod = Flag.value(
        "scrub-period-s", "N", "interval at which the whole archive is verified",
        standard: "604800")
    private static let uncompressedSegments: Flag = .value(
        "uncompressed-segments", "N",
        "how many of the newest full data files stay uncompressed, or `all`",
        standard: "2")
    private static let columns: Flag = .value(
        "columns", "on|off", "keep extra files that make searches faster", standard: "on")
    private static let readers: Flag = .value(
        "readers", "N", "threads that run searches and replays (default: by cores and memory)")
    private static let fetchRate = Flag.value(
        "fetch-mib-per-s", "N",
        "with several servers: how fast one that is behind copies data from the others",
        standard: "64")

    private static let checkpointPeriod = Flag.value(
        "checkpoint-every-s", "N", "sign new events this often, sooner if a request waits",
        standard: "60"
    )

    /// Runs a server after warning of its doubtful settings.
    private static func server(
        _ name: String, _ run: @escaping @Sendable (Arguments) throws -> Void
    ) -> @Sendable (Arguments) throws -> ExitCode {
        exiting { arguments in
            ServerSettings.warn(of: name, arguments)
            try run(arguments)
        }
    }

    /// Exits with 0 unless `run` throws.
    private static func exiting(
        _ run: @escaping @Sendable (Arguments) throws -> Void
    ) -> @Sendable (Arguments) throws -> ExitCode {
        { arguments in
            try run(arguments)
            return .done
        }
    }
}
