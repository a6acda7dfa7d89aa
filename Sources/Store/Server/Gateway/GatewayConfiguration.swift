package import Diagnosis
package import Gateway
package import Linux
package import Records

/// How a gateway is run.
package struct GatewayConfiguration: Sendable {
    /// The clients that may use plain HTTP on the port of HTTPS.
    package enum PlainClients: Sendable { case nobody, loopback, all }

    /// `host:port` of its HTTP.
    package var listen: String
    package var clusterID: Identifier
    package var members: [Member]
    /// Nodes that are reached at another address from here than the log says.
    package var addresses: [Member] = []
    /// Resolves the host names of nodes.
    package var names = AddressBook()
    package var settings = GatewaySettings()
    /// Where the tz database is.
    package var zones = ZoneDatabase.standardPath
    package var version: String
    /// The security of the gateway's links to the nodes.
    package var security = PeerSecurity.plain
    /// HTTPS; nil for plain HTTP.
    package var web: TLSContext?
    package var plainClients: PlainClients = .nobody
    /// The settings of this process that seem wrong.
    package var settingFindings: [Finding] = []
    /// Set on a host that issues its own certificates.
    package var renewal: Locked<RenewalState>?
    /// How it hands mail over; nil where it leaves that to others.
    package var mail: MailDelivery?
    /// How it reaches the receivers of sinks.
    package var sinks: SinkDelivery = .init()
    /// The key of stored targets. The file may be missing.
    package var targetKey: TargetKeyFile?
    /// The path of the genesis file as a word for a shell, for advice about the target key.
    package var genesisWord: String = "FILE"
    /// nil if this gateway takes no invitations.
    package var hostSecrets: HostSecrets?
    /// nil for a gateway without a node in its process.
    package var host: HostConfiguration?
    package var installation: Installation?
    /// The package's systemd unit that runs a separate gateway, if one does.
    package var unit: String?
    /// nil for no heartbeat.
    package var heartbeat: HeartbeatSettings?
    /// The witnesses that are asked to cosign the log's checkpoints.
    package var witnesses: [Witness] = []
    /// Where each answered request leaves a line; nil for nowhere.
    package var accessLog: AccessLog?
    /// Whether `restore --rehearsal` made the store, which therefore sends nothing.
    package var isRehearsal: Bool = false
    /// `FileSystemType.identity` of the node in this process.
    package var fileSystem: String?
    /// Set under `serve`.
    var inProcessPort: InProcessPort?
    /// Event loops, each on a thread of its own.
    package var loopCount = 1
    /// The memory budget of each loop.
    package var memory = MemoryBudget.full
    /// The memory limit shared by the searches and counts of all loops.
    package var queryByteLimit: Int = GatewayLimits.queryBytesHeld
    let queryMemory: QueryMemory = .init()
    /// Connections at once.
    package private(set) var connectionLimit = GatewayServer.connectionLimit

    /// Leaves a quarter of the process's descriptors to its files, whoever connects.
    package mutating func share(descriptors: Int) {
        connectionLimit = min(GatewayServer.connectionLimit, descriptors / 4 * 3)
    }

    package init(listen: String, clusterID: Identifier, members: [Member], version: String) {
        self.listen = listen
        self.clusterID = clusterID
        self.members = members
        self.version = version
    }
}
