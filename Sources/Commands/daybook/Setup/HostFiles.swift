import CommandLine
import Crypto
import Diagnosis
import Linux
import Records
import Server
import StoreCommands

/// The files that one host needs in `/etc/daybook`, and the archive that carries them there.
struct HostFiles {
    static let directory = Installation.settingsDirectory
    static let data = Installation.serve.dataDirectory
    /// The user and the group of the services.
    static let user = ServerToken.user
    /// Where `daybook-node.service` moves the file that allows the founding.
    private static let founding = "\(data)/\(FirstStart.fileName)"

    let node: NodeID
    let host: String
    /// The gateway's port; the node has the next one.
    let port: UInt16
    /// Names that all hosts answer to.
    var sharedNames: [String] = []

    var nodePort: UInt16 { port + 1 }

    private var holders: [CertificateHolder] {
        CertificateHolder.peers(of: node) + [.web([host] + sharedNames.filter { $0 != host })]
    }

    /// Warns if the packaged services, which have no privileges, cannot listen on a gateway's port.
    static func warnIfPrivileged(_ port: UInt16) {
        guard port < 1_024 else { return }
        StandardStream.error.write(
            """
            daybook: warning: the services cannot listen on port \(port), which is below 1024. Before \
            you start them, run on each host as root:
              for unit in node gateway; do install -D -m 644 /usr/share/daybook/low-ports.conf \\
                /etc/systemd/system/daybook-$unit.service.d/low-ports.conf; done
              systemctl daemon-reload

            """)
    }

    /// The host as a name of files.
    static func folder(of host: String) -> String {
        host.map { $0 == ":" ? "-" : String($0) }.joined()
    }

    /// Writes the host's folder of certificates and then its first archive into a setup's directory.
    /// `nodes`: `ID=ADDRESS,…` if the addresses in the genesis reach no node.
    func write(
        in directory: String, genesis: GenesisFile, by authority: CertifiedKey, days: Int,
        firstStart: [UInt8], nodes: String? = nil
    ) throws {
        let keyPath = LogKeyFile.path(beside: "\(directory)/genesis")
        let key =
            SmallFile.exists(keyPath) ? try SmallFile.read(keyPath, limit: TLSCommand.limit) : nil
        let pairs = try holders.map { ($0.file, try $0.certify(by: authority, days: days)) }
        let folder = "\(directory)/\(Self.folder(of: host))"
        try SmallFile.createDirectory(folder)
        for (name, pair) in pairs { try TLSCommand.write(pair, TLSCommand.paths(folder, name)) }
        var archive = try HostArchive.certificates(in: folder, authority: authority.certificate)
        archive.append("genesis", genesis.bytes)
        if let key { archive.append("genesis.\(LogKeyFile.name)", key) }
        let targetKey = TargetKeyFile(beside: "\(directory)/genesis")
        if targetKey.exists {
            archive.append(TargetKeyFile(beside: "genesis").path, try targetKey.read().file)
        }
        let nodeLine = nodes.map { "DAYBOOK_MOVED_NODES=\($0)\n" } ?? ""
        let gatewayLine = nodes.map { "DAYBOOK_NODES=\($0)\n" } ?? ""
        archive.append("node.conf", Array((nodeSettings + nodeLine).utf8))
        archive.append("gateway.conf", Array((gatewaySettings + gatewayLine).utf8))
        archive.append(FirstStart.fileName, firstStart)
        try SmallFile.writeDurably("\(folder).tar", archive.bytes, mode: 0o600)
    }

    /// Where a server listens: at its own address, or at all of the host when that is a name, which may
    /// mean loopback on the host itself.
    private func listen(_ port: UInt16) -> String {
        SetupHosts.endpoint(SetupHosts.isAddress(host) ? host : "*", port: port)
    }

    var nodeSettings: String {
        """
        # daybook-node on \(host), made by `daybook setup`. `daybook config node --example` explains all
        # settings. Restart the service after a change.
        DAYBOOK_DATA=\(Self.data)/node
        DAYBOOK_LISTEN=\(listen(nodePort))
        DAYBOOK_GENESIS=\(Self.directory)/genesis
        DAYBOOK_FOUNDING=\(Self.founding)
        \(peers("node"))

        """
    }

    var gatewaySettings: String {
        """
        # daybook-gateway on \(host), made by `daybook setup`. `daybook config gateway --example` explains
        # all settings. Restart the service after a change.
        DAYBOOK_GENESIS=\(Self.directory)/genesis
        DAYBOOK_LISTEN=\(listen(port))
        DAYBOOK_TLS_CERTIFICATE=\(Self.directory)/web.pem
        DAYBOOK_TLS_KEY=\(Self.directory)/web.key
        \(peers("gateway"))

        """
    }

    private func peers(_ name: String) -> String {
        """
        DAYBOOK_PEER_CA=\(Self.directory)/ca.pem
        DAYBOOK_PEER_CERTIFICATE=\(Self.directory)/\(name).pem
        DAYBOOK_PEER_KEY=\(Self.directory)/\(name).key
        """
    }
}
