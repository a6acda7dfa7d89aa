import CommandLine
import Linux
import SegmentLog

/// Which node a backup copies from: a quick follower, and another node when that one fails.
struct SourceChoice {
    /// Minimum download size for comparing nodes. Below it, comparing costs more than it saves.
    private static let comparedBytes: Int = 2 * 1_024 * 1_024

    private let source: BackupSource
    private let sealed: UInt64
    private var patience: Patience
    /// The nodes that could be chosen last time, the best first.
    private var candidates: [BackupSource.Node] = []
    /// How often a copy from each node has failed.
    private var failures: [UInt64: Int] = [:]
    /// The nodes that responded quickly; nil while they are to be compared.
    private var quick: [UInt64]?
    /// How often a node's files have changed since the last chunk came.
    private(set) var changesWithoutProgress: Int = 0

    /// `sealed`: the entry that a node must have archived.
    init(_ source: BackupSource, through sealed: UInt64) {
        self.source = source
        self.sealed = sealed
        patience = Patience(seconds: source.patienceSeconds)
    }

    /// nil if only `excluded` nodes are reachable.
    mutating func next(excluding excluded: [UInt64]) throws -> BackupSource.Node? {
        let nodes: [BackupSource.Node] = try source.nodes(
            archivedThrough: sealed, excluding: excluded)
        candidates = nodes.sorted { rank($0) < rank($1) }
        return candidates.first
    }

    private func rank(_ node: BackupSource.Node) -> (Int, Int, Int, UInt64) {
        let isSlow: Bool = quick.map { !$0.contains(node.id) } ?? false
        return (failures[node.id, default: 0], isSlow ? 1 : 0, node.isLeader ? 1 : 0, node.id)
    }

    /// Times one chunk from each node, once. True when `next` has a quicker node than this one.
    mutating func findsQuicker(
        than node: BackupSource.Node, for missing: [SegmentDescriptor]
    ) throws -> Bool {
        let rivals: [BackupSource.Node] = candidates.filter { failures[$0.id] == failures[node.id] }
        guard quick == nil, rivals.count > 1,
            missing.reduce(0, { $0 + $1.byteCount }) >= Self.comparedBytes,
            let largest = missing.max(by: { $0.byteCount < $1.byteCount })
        else { return false }
        let queries: [String] = rivals.map { BackupSource.chunkQuery(0, largest, $0) }
        let found: [UInt64] = try PieceQueue.quickest(of: queries, from: source).map {
            rivals[$0].id
        }
        quick = found
        return !found.isEmpty && !found.contains(node.id)
    }

    /// Chunks have come: the time for retries begins anew.
    mutating func advanced() {
        patience.progress()
        changesWithoutProgress = 0
    }

    /// Throws unless another attempt may succeed.
    mutating func failed(_ node: BackupSource.Node, _ failure: BackupSource.Failure)
        throws(CommandFailure)
    {
        switch failure {
        case .failed(let reason): throw reason
        case .lost(let reason): try lost(node, reason)
        case .absent: changed(node)
        }
    }

    /// The node has other files than its manifest named.
    private mutating func changed(_ node: BackupSource.Node) {
        failures[node.id, default: 0] += 1
        changesWithoutProgress += 1
    }

    /// The node, or the way to it, has failed. Throws `reason` when nothing has come for too long.
    private mutating func lost(_ node: BackupSource.Node, _ reason: CommandFailure)
        throws(CommandFailure)
    {
        failures[node.id, default: 0] += 1
        quick = nil
        // Each node gets its chance, however long the others took to fail.
        guard failures[node.id, default: 0] > 1 else { return }
        guard let pause = patience.pause(now: Clock.monotonicNanoseconds()) else { throw reason }
        source.client.turnToNext()
        source.client.pause(nanoseconds: pause)
    }
}
