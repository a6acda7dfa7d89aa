import CommandLine
import Crypto
import Diagnosis
import HTTPWire
import JSON
import Linux
import Records
import SegmentLog
import Transparency

/// The files of a cluster's nodes, asked for through a gateway.
struct BackupSource {
    /// Why a piece does not come from this node.
    enum Failure: Error {
        /// It has another manifest by now.
        case absent
        /// It does not answer, or the gateway does not. Another node may.
        case lost(CommandFailure)
        case failed(CommandFailure)
    }

    struct Node: Equatable {
        let id: UInt64
        let isLeader: Bool
        let archivedThrough: UInt64
    }

    /// The names under which the cluster keeps checkpoints of backups provable through expiries.
    enum Anchor: String {
        /// The one that this run stores.
        case checkpoint = "backup-checkpoint"
        /// The one that the backup keeps if this run fails.
        case previous = "backup-previous"
    }

    /// The default time between two checkpoints.
    private static let checkpointSeconds: UInt64 = 60
    /// Requests for a checkpoint, half a second apart, after which the user is told of the wait.
    private static let silentAttempts: Int = 6
    /// Bytes of the largest file that a backup accepts: a snapshot (state table) grows with what was erased.
    static let pieceLimit = 1 << 30

    let client: HTTPClient
    let patienceSeconds: UInt64

    /// Seals the log, so that all that was acknowledged before is in segments; the SEAL's index.
    func seal() throws -> (index: UInt64, needsTargetKey: Bool) {
        let body = try repeating {
            try send(HTTPRequest(method: "POST", target: "/v1/cluster/seal"))
        }
        let answer = try JSONAnswer(body)
        guard let index = UInt64(answer.text("sealed_through", answer.document.root)) else {
            throw CommandFailure(
                .notReady, "cannot seal the log: invalid response from the gateway")
        }
        let root = answer.document.root
        let hasTargets = answer.member("stored_targets", root) != nil
        return (
            index,
            hasTargets || answer.isTrue("has_client_secret", root)
                || answer.isTrue("has_mail_password", root)
        )
    }

    /// The newest signed checkpoint and the log's key. nil where none is signed, or where the cluster
    /// works but gives none, as when every node with the key is down.
    func checkpoint() throws -> SignedNote? {
        guard let note = try signerResponse(to: "/tlog/checkpoint"),
            let key = try signerResponse(to: "/tlog/vkey")
        else { return nil }
        return SignedNote(note: note, key: key)
    }

    /// Waits for a checkpoint that covers the removal record with this sequence.
    func checkpoint(covering record: UInt64) throws -> SignedNote {
        let seconds: UInt64 = patienceSeconds + Self.checkpointSeconds
        let deadline: UInt64 = Clock.monotonicNanoseconds() + seconds * 1_000_000_000
        var attempts = 0
        while true {
            if let note = try checkpoint(), note.checkpoint?.root.size ?? 0 > record { return note }
            attempts += 1
            if attempts == Self.silentAttempts {
                Warnings.print(
                    "daybook: waiting up to \(seconds) s for the next signed checkpoint, which must "
                        + "cover a recent removal of events")
            }
            guard Clock.monotonicNanoseconds() < deadline else {
                throw CommandFailure(
                    .notReady,
                    "timed out waiting for a checkpoint that covers the record of an expiry (event "
                        + "\(record)). The backup was not changed: run `daybook doctor`, or raise --wait"
                )
            }
            client.pause(nanoseconds: 500_000_000)
        }
    }

    /// Asks the cluster to keep the checkpoint provable. Call it before `seal`: its entry would
    /// otherwise make the next run copy a segment without events. A failure is only a warning.
    func anchor(_ note: SignedNote?, as name: Anchor) {
        guard let size = note?.checkpoint?.root.size, size > 0 else { return }
        let target: String = "/v1/cluster/anchor?name=\(name.rawValue)&size=\(size)"
        do {
            _ = try repeating { try send(HTTPRequest(method: "POST", target: target)) }
        } catch let refusal as Refused where refusal.status == 404 {
            // The log has fewer events than the checkpoint, so there is nothing to anchor.
        } catch {
            StandardStream.error.write(
                "daybook: warning: the backup's checkpoint of \(size) events was not anchored, so it "
                    + "may not be checkable after an expiry: \((error as? Refused)?.failure ?? error)\n"
            )
        }
    }

    private func signerResponse(to target: String) throws -> [UInt8]? {
        // Only those while a leader serves. The first may still be due to its election.
        var failures: Int = 0
        do {
            return try repeating {
                do {
                    return try send(HTTPRequest(target: target))
                } catch let refusal as Refused where refusal.status == 503 {
                    let view = ClusterView(try JSONAnswer(try send(ClusterView.request)))
                    if view.serves { failures += 1 }
                    if failures > 1 { throw refusal.failure }
                    throw refusal
                }
            }
        } catch let refusal as Refused where refusal.status == 404 {
            return nil
        } catch is CommandFailure where failures > 0 {
            return nil
        }
    }

    /// The nodes that have archived through `index`, as soon as there is one. Empty if only `excluded`
    /// nodes are reachable.
    func nodes(archivedThrough index: UInt64, excluding excluded: [UInt64]) throws -> [Node] {
        let start = Clock.monotonicNanoseconds()
        while true {
            let allowed = try nodes().filter { !excluded.contains($0.id) }
            if allowed.isEmpty, !excluded.isEmpty { return [] }
            let ready = allowed.filter { $0.archivedThrough >= index }
            if !ready.isEmpty { return ready }
            // Another gateway may reach nodes that this one does not.
            client.turnToNext()
            guard Clock.monotonicNanoseconds() - start < patienceSeconds * 1_000_000_000 else {
                throw CommandFailure(
                    .notReady,
                    "timed out waiting for a node to archive its log through entry \(index). "
                        + "`daybook doctor` says if its files are damaged or its disk is full")
            }
            client.pause(nanoseconds: 50_000_000)
        }
    }

    func waitForArchive(of node: Node, through index: UInt64) throws {
        let start: UInt64 = Clock.monotonicNanoseconds()
        while let found = try nodes().first(where: { $0.id == node.id }) {
            if found.archivedThrough >= index { return }
            guard Clock.monotonicNanoseconds() - start < patienceSeconds * 1_000_000_000 else {
                break
            }
            client.pause(nanoseconds: 50_000_000)
        }
        throw Failure.lost(
            CommandFailure(.notReady, "node \(node.id) did not archive through entry \(index)"))
    }

    func status() throws -> ClusterView {
        ClusterView(try JSONAnswer(try repeating { try send(ClusterView.request) }))
    }

    private func nodes() throws -> [Node] {
        let view = try status()
        return view.nodes.filter(\.isReachable).compactMap { node in
            // After a rollback of the other disks, its log is not the one that the cluster serves.
            if node.contradictsLeader || node.refusedDisks.contains(where: { $0 == view.leader }) {
                return nil
            }
            return Node(
                id: node.id, isLeader: node.id == view.leader,
                archivedThrough: node.storage.archivedThrough)
        }
    }

    // MARK: Pieces

    func manifest(of node: Node, _ hash: SHA256) throws(Failure) -> Manifest {
        let bytes = try piece("piece=manifest&node=\(node.id)")
        guard let manifest = Manifest(bytes.span, hash), !manifest.voidsTail else {
            throw .absent
        }
        return manifest
    }

    func state(
        of segment: SegmentDescriptor, on node: Node, _ hash: SHA256
    ) throws(Failure) -> StateTableFile {
        let bytes = try piece("piece=state&node=\(node.id)&index=\(segment.lastIndex)")
        guard StateTableFile.digest(of: bytes, hash) == segment.stateTable else { throw .absent }
        return StateTableFile(seal: segment.lastIndex, bytes: bytes)
    }

    static func digestsQuery(_ segment: SegmentDescriptor, _ node: Node) -> String {
        "piece=digests&" + name(segment, node)
    }

    static func chunkQuery(_ number: Int, _ segment: SegmentDescriptor, _ node: Node) -> String {
        "piece=chunk&chunk=\(number)&" + name(segment, node)
    }

    private static func name(_ segment: SegmentDescriptor, _ node: Node) -> String {
        "node=\(node.id)&index=\(segment.firstIndex)&generation=\(segment.generation)"
    }

    /// The failure for a piece that the node cannot read.
    private static func unreadable(_ query: String) -> CommandFailure {
        func number(_ name: String) -> UInt64? {
            query.split(separator: "&").first { $0.hasPrefix(name + "=") }
                .flatMap { UInt64($0.dropFirst(name.count + 1)) }
        }
        var file = "one of its files"
        if let index = number("index"), let generation = number("generation") {
            file = FileName.segment(LogIndex(index), generation: UInt32(clamping: generation))
        }
        return CommandFailure(
            .refused,
            "node \(number("node") ?? 0) cannot read \(file), which is damaged: `daybook doctor` "
                + "says how to repair it or give it up")
    }

    /// One attempt. More only while a rate limit refuses it, and once if the node cannot read it.
    func piece(_ query: String, mayRetry: Bool = true) throws(Failure) -> [UInt8] {
        let request = HTTPRequest(
            target: "/v1/cluster/files?\(query)", headers: [("Prefer", "zstd-frame")])
        do {
            return try repeating {
                do {
                    return try send(request)
                } catch let refusal as Refused where refusal.isTransient && refusal.status != 429 {
                    throw Failure.lost(refusal.failure)
                } catch let failure as HTTPFailure {
                    throw Failure.lost(CommandFailure(.notReady, "\(failure)"))
                }
            }
        } catch let failure as Failure {
            throw failure
        } catch let refusal as Refused {
            switch refusal.status {
            case 404: throw .absent
            case 409 where mayRetry:
                // A compaction may have replaced the file during the read. Then it is absent now.
                client.pause(nanoseconds: 200_000_000)
                return try piece(query, mayRetry: false)
            case 409:
                throw .failed(Self.unreadable(query))
            default: throw .failed(refusal.failure)
            }
        } catch let failure as CommandFailure {
            throw .failed(failure)
        } catch {
            throw .failed(CommandFailure(.notReady, "\(error)"))
        }
    }

    // MARK: Requests

    private struct Refused: Error {
        let status: Int
        let isTransient: Bool
        let failure: CommandFailure
    }

    private func send(_ request: HTTPRequest) throws -> [UInt8] {
        let head = try client.send(request)
        let body = try client.collectBody(limit: Self.pieceLimit)
        guard (200..<300).contains(head.status) else {
            let refusal = ServiceRefusal(head, body)
            if refusal.isOtherLog { throw refusal.failure }
            throw Refused(
                status: head.status, isTransient: refusal.isTransient, failure: refusal.failure)
        }
        return body
    }

    /// Again while nobody answers, as long as patience lasts.
    private func repeating(_ work: () throws -> [UInt8]) throws -> [UInt8] {
        var patience = Patience(seconds: patienceSeconds)
        while true {
            let reason: CommandFailure
            do {
                return try work()
            } catch let refusal as Refused where refusal.isTransient {
                reason = refusal.failure
            } catch let failure as HTTPFailure {
                reason = CommandFailure(.notReady, "\(failure)")
            } catch let refusal as Refused where refusal.status != 404 && refusal.status != 409 {
                throw refusal.failure
            }
            let now = Clock.monotonicNanoseconds()
            guard let pause = patience.pause(now: now, retryAfterSeconds: nil) else { throw reason }
            client.pause(nanoseconds: pause)
        }
    }
}
