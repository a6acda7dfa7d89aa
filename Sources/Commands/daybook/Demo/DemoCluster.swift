import CommandLine
import Diagnosis
import Linux
import Records
import Replica
import Server

/// The demo's nodes: their files and their processes.
final class DemoCluster: Sendable {
    /// Small segments show the log's structure with few events. Uncompressed, they show what a
    /// compaction frees.
    private static let segmentFlags: [String] = [
        "--segment-bytes", "196608", "--uncompressed-segments", "all",
    ]

    let members: [Member]
    let directory: String
    /// The running nodes; nil once the demo ends.
    private let processes: Locked<[NodeID: BoundProcess]?> = .init([:])

    init(in directory: String, count: Int) throws {
        var ports: Set<UInt16> = []
        while ports.count < count {
            ports.insert(try ListeningSocket(try SocketAddress("127.0.0.1:0")).localPort())
        }
        members = ports.sorted().enumerated().map {
            Member(id: NodeID(UInt32($0 + 1)), address: "127.0.0.1:\($1)")
        }
        self.directory = directory
    }

    // MARK: Files

    private var genesisPath: String { "\(directory)/genesis" }
    private var tokenPath: String { "\(directory)/admin-token" }

    private func data(of member: Member) -> String { "\(directory)/node-\(member.id)" }

    /// Founds a cluster of the first node. The others join it later.
    func found() throws {
        let genesis = try Founding.writeCluster(
            [members[0]], genesis: genesisPath, token: tokenPath)
        for member in members {
            try NodeDirectory.found(
                data(of: member), genesis: genesis, node: member.id, incarnation: .random(),
                joining: member != members[0])
            try LogKeyFile.copy(beside: genesisPath, to: data(of: member))
        }
    }

    func token() throws -> String {
        let file = try SmallFile.read(tokenPath, limit: 1_024)
        return String(decoding: file.prefix { $0 != 0x0A }, as: UTF8.self)
    }

    func firstNode() throws -> NodeConfiguration {
        var node = NodeConfiguration(directory: data(of: members[0]))
        let flags = try Self.parse("node", ["--data", node.directory] + Self.segmentFlags)
        node.settings = try ServerCommands.replicaSettings(flags)
        node.settings.signer = try LogKeyFile.read(for: node.directory)
        return node
    }

    func gateway(at listen: String) throws -> GatewayConfiguration {
        let flags = [
            "--genesis", genesisPath, "--listen", listen, "--loops", "1", "--console-application",
            SampleFeed.application, "--insecure-plain-http",
        ]
        var gateway = try ServerCommands.separateGateway(Self.parse("gateway", flags))
        gateway.installation?.isDemo = true
        return gateway
    }

    /// A real server's variables must not reach the demo.
    private static func parse(_ command: String, _ words: [String]) throws -> Arguments {
        try Arguments(
            words, flags: CommandTable.find([command])?.flags ?? [], environment: { _ in nil })
    }

    // MARK: Processes

    func backUp(from url: String) throws {
        let log = "\(directory)/backup.log"
        var backup = try BoundProcess(
            ["backup", "\(directory)/backup", "--to", url, "--token-file", tokenPath], output: log)
        guard !backup.succeeds() else { return }
        let output = String(decoding: try SmallFile.read(log, limit: 65_536), as: UTF8.self)
        throw CommandFailure(.local, "its backup failed: \(output)")
    }

    /// The nodes run until the calling thread ends.
    func startAll() throws {
        for member in members { _ = try killOrStart(member) }
    }

    var summary: String {
        let running = processes.withLock { $0 } ?? [:]
        let lines = members.compactMap { member in
            running[member.id].map { "Node \(member.id) is process \($0.identifier)." }
        }
        let advice = "\nType a node's number and Enter to kill it, and again to restart it."
        return lines.joined(separator: " ") + (StandardStream.input.isTerminal ? advice : "")
    }

    /// Kills and restarts nodes as their numbers are typed, and says when one ends otherwise.
    func followTerminal() -> Never {
        while true {
            let line = StandardStream.typedLine(withinMilliseconds: 300)?.filter { $0 != " " } ?? ""
            var news = collectEnded().map { "Node \($0) has stopped." }
            if let member = members.first(where: { "\($0.id)" == line }) {
                do { news.append(try killOrStart(member)) } catch { news.append("\(error)") }
            } else if !line.isEmpty {
                news.append("Type a node's number, from 1 to \(members.count).")
            }
            for text in news { StandardStream.output.write(text + "\n") }
        }
    }

    /// Returns once no node runs, and none can start.
    func close() {
        for var process in (processes.withLock { $0.take() } ?? [:]).values { process.kill() }
    }

    private func collectEnded() -> [NodeID] {
        processes.withLock { running in
            members.map(\.id).filter { node in
                guard running?[node]?.hasEnded() == true else { return false }
                running?[node] = nil
                return true
            }
        }
    }

    /// Returns a sentence about the result.
    private func killOrStart(_ member: Member) throws -> String {
        try processes.withLock { running in
            Result { try killOrStart(member, among: &running) }
        }.get()
    }

    private func killOrStart(_ member: Member, among running: inout [NodeID: BoundProcess]?) throws
        -> String
    {
        guard running != nil else { return "The demo is ending." }
        if var process = running?.removeValue(forKey: member.id) {
            process.kill()
            return "Killed node \(member.id). Type \(member.id) again to restart it."
        }
        let words = ["node", "--data", data(of: member), "--listen", member.address]
        let process = try BoundProcess(words + Self.segmentFlags, output: "\(data(of: member)).log")
        running?[member.id] = process
        return "Node \(member.id) is process \(process.identifier)."
    }
}
