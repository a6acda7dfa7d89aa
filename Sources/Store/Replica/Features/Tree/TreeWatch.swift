import BugZoo
import Consensus
import Ledger
import Maintenance
import PeerWire
import Records
import SegmentLog
import Transparency

// Invariants:
// - the tree has committed entries alone that this node's disk has
// - a checkpoint names a root that a majority of the voters has
// - a log is given up only for a root that a majority has: two nodes that differ do not know who is right

/// The tree over all events as this node has it, what peers say of theirs, and the checkpoints that a
/// leader proposes of it.
///
/// Two trees with the same root have the same leaves in front of it. So it is enough to hold the root that
/// a peer tells against the one that the own tree had with as many leaves.
///
/// A root at a size inside an expired subtree cannot be computed. A node whose newest checkpoint has
/// such a size vouches for no root until the next one. Anchors prevent that, unless the checkpoint was
/// committed during the expiry's step.
struct TreeWatch {
    /// Entries, and their bytes, that go to the maintainer in one step.
    static let stepEntries = 4_096
    static let stepBytes = 8 * 1_024 * 1_024

    private struct Peer {
        let id: NodeID
        /// The newest root that is the own tree's, too.
        var agreed: TreeRoot?
        /// The roots that the peer reported for its own tree and a majority's, kept until they are
        /// compared. Newer roots do not replace these: those of a peer that is always a little
        /// ahead would never be reached.
        var told: TreeRoot?
        var vouched: TreeRoot?
        /// The last root of a majority that it told, and the own tree has.
        var confirmed: TreeRoot?
    }

    /// How far the own tree is; nil before the maintainer has said so.
    private(set) var report: TreeReport?
    private var isGrowing = false
    /// The log is about to be replaced; the tree rests until everything is opened anew.
    private var isGivenUp: Bool = false
    private var due = Instant.zero
    private var peers: [Peer] = []
    /// The greatest tree that a majority of the voters has.
    private var agreed: TreeRoot?
    /// The own tree is to be made again: it was not what others have, or its files were damaged.
    private var isWrong = false
    /// That was done, and no checkpoint agreed with it since. What differs then is the log.
    private var isRenewed = false
    /// How often that was begun, and whether the maintainer has the first step.
    private(set) var rebuilds: Int = 0
    private var isRebuilding: Bool = false
    /// Leaves that the tree had when its files were last found damaged.
    private var damagedSize: UInt64 = 0
    /// The newest one in the log, and whether the own tree is known to have the same root.
    private var checkpoint: (root: TreeRoot, isCompared: Bool)?
    /// The own tree has pruned the hashes that make that root. The next checkpoint will be compared.
    private var isCheckpointPruned: Bool = false
    /// The entry of the anchor that this leader proposed last.
    private var proposedAnchor: LogIndex = .zero
    private var proposedAt: Instant = .zero
    /// The newest ERASE entry that a checkpoint of this node's covers.
    private var signedErasure: LogIndex = .zero
    /// Requests wait for a checkpoint of this many events; nil if none does.
    private var awaitedSize: UInt64?
    /// The shortest time between checkpoints.
    private static let hastenedNanoseconds: UInt64 = 1_000_000_000
    private var checkpointDue = Instant.zero
    /// Leaves of the one that this leader proposed last, which may not be applied yet.
    private var proposed: UInt64 = 0
    /// Some member has the key. Without one, a checkpoint is of no use.
    var hasSigner: Bool = false

    // MARK: The own tree

    /// Whether the maintainer's tree is of this log, as far as is known.
    var isUsable: Bool { report != nil && !isWrong && !isRebuilding }

    /// When there is something to do for the tree; never while nothing happens.
    func deadline(_ log: ReplicatedLog) -> Instant {
        var deadline = isBehind(log) ? due : .never
        if log.serves, isCheckpointWanted(log) { deadline = min(deadline, nextCheckpoint) }
        return deadline
    }

    private func isBehind(_ log: ReplicatedLog) -> Bool {
        guard !isGrowing, log.ledger.rules.version.hasTree else { return false }
        guard let report, !isWrong else { return true }
        return report.lastIndex < Self.end(log) || !comparable(report).isEmpty
    }

    /// The last entry that is committed and on this disk.
    private static func end(_ log: ReplicatedLog) -> LogIndex {
        let durable = log.consensus.durablePosition.index
        return PlantedBug.treeBeforeCommit.isPlanted ? durable : min(log.ledger.applied, durable)
    }

    /// Sizes of which others told a root that was not held against the own tree's.
    private func comparable(_ report: TreeReport) -> [UInt64] {
        var sizes = peers.compactMap(\.told?.size) + peers.compactMap(\.vouched?.size)
        if let checkpoint, !checkpoint.isCompared, !isCheckpointPruned {
            sizes.append(checkpoint.root.size)
        }
        return sizes.filter { $0 <= report.root.size }
    }

    /// Hands the maintainer what is new.
    mutating func grow(_ log: ReplicatedLog, _ turn: inout Turn) {
        if let newest = log.ledger.checkpoint, newest != checkpoint?.root {
            (checkpoint, isCheckpointPruned) = ((newest, false), false)
            checkpointDue = turn.now.advanced(byNanoseconds: log.settings.checkpointNanoseconds)
        }
        guard turn.now >= due, isBehind(log) else { return }
        var entries: [Place] = []
        if let report, report.lastIndex >= log.catalogue.archive.lastIndex {
            var byteCount = 0
            var index = report.lastIndex.next
            while index <= Self.end(log), entries.count < Self.stepEntries,
                byteCount < Self.stepBytes, let place = log.catalogue.place(of: index)
            {
                entries.append(place)
                byteCount += place.byteCount
                index = index.next
            }
        }
        isGrowing = true
        let sizes = Set(report.map(comparable) ?? []).sorted()
        turn.maintenance.append(.growTree(entries, roots: sizes, anew: isWrong))
        isRebuilding = isWrong
        if isWrong { rebuilds += 1 }
        isWrong = false
    }

    /// The maintainer has done so.
    mutating func grew(_ report: TreeReport, _ log: ReplicatedLog, _ turn: inout Turn) {
        guard !isGivenUp else { return }
        isGrowing = false
        if isRebuilding || report.root.size < self.report?.root.size ?? 0 { forgetComparisons() }
        isRebuilding = false
        if report.failure?.isOfTreeFiles ?? false { turn.notices.append(.integrity(.rebuildsTree)) }
        // The first tree, and one after a failure, comes from files that may be of another log.
        if self.report == nil || report.failure != nil, !Self.fits(report, log.catalogue) {
            return isWrong = true
        }
        // Continue sooner while the tree lags the archive, the last step left entries over, or a
        // request waits.
        let isFar = report.failure == nil && report.lastIndex < Self.end(log)
        let pause = log.settings.treeNanoseconds
        due = turn.now.advanced(byNanoseconds: isFar || awaitedSize != nil ? pause / 16 : pause)
        self.report = report
        for root in report.roots { compare(root, log, &turn) }
        for size in report.prunedSizes { skipComparisons(at: size) }
        findAgreed(log)
    }

    /// A root inside a subtree of expired events neither agrees nor differs. A peer that is so far
    /// behind tells a later one when it has caught up.
    private mutating func skipComparisons(at size: UInt64) {
        if checkpoint?.root.size == size { isCheckpointPruned = true }
        for index in peers.indices {
            if peers[index].told?.size == size { peers[index].told = nil }
            if peers[index].vouched?.size == size { peers[index].vouched = nil }
        }
    }

    /// A tree that is made again may get other leaves than the one that was compared.
    private mutating func forgetComparisons() {
        checkpoint?.isCompared = false
        isCheckpointPruned = false
        agreed = nil
        for index in peers.indices { (peers[index].agreed, peers[index].confirmed) = (nil, nil) }
    }

    /// Whether the log has the tree's last entry, and as many events up to it.
    private static func fits(_ report: TreeReport, _ catalogue: Catalogue) -> Bool {
        guard report.lastIndex <= catalogue.lastIndex else { return false }
        guard let header = catalogue.header(at: report.lastIndex) else { return true }
        // The tree may end among the entries that a pruned one stands for.
        let least: Sequence = header.kind == .pruned ? header.firstSequence : header.nextSequence
        return (least.value...header.nextSequence.value).contains(report.root.size)
    }

    // MARK: Those of others

    /// A peer tells how far its tree is.
    mutating func note(_ health: NodeHealth, of id: NodeID) {
        let place = peers.firstIndex { $0.id == id } ?? peers.count
        if place == peers.count { peers.append(Peer(id: id)) }
        let peer = peers[place]
        if peer.told == nil, peer.agreed != health.tree { peers[place].told = health.tree }
        if peer.vouched == nil, peer.confirmed != health.agreed {
            peers[place].vouched = health.agreed
        }
    }

    /// The root of a majority that peers are told. None before the own tree is known to continue the newest
    /// checkpoint: a majority that was changed alike must not overrule what was signed.
    func vouched(_ log: ReplicatedLog) -> TreeRoot? {
        let isCurrent = log.catalogue.term(at: log.ledger.applied) == log.consensus.term
        return isCurrent && checkpoint?.isCompared != false ? agreed : nil
    }

    /// Whether the peer's tree is known to have this one's leaves before `end`.
    func isShared(with id: NodeID, through end: Sequence) -> Bool {
        peers.contains { $0.id == id && $0.confirmed?.size ?? 0 >= end.value }
    }

    /// Holds what others told against the root of the own tree.
    private mutating func compare(_ own: TreeRoot, _ log: ReplicatedLog, _ turn: inout Turn) {
        for place in peers.indices {
            if peers[place].told?.size == own.size {
                if peers[place].told.take() == own {
                    peers[place].agreed = own
                } else {
                    turn.notices.append(.treeDiffers(from: peers[place].id, size: own.size))
                }
            }
            if peers[place].vouched?.size == own.size, let root = peers[place].vouched.take() {
                guard root == own else { return differ(from: root, log, &turn) }
                peers[place].confirmed = own
            }
        }
        guard let checkpoint, checkpoint.root.size == own.size, !checkpoint.isCompared else {
            return
        }
        guard checkpoint.root == own else { return differ(from: checkpoint.root, log, &turn) }
        self.checkpoint?.isCompared = true
        isRenewed = false
    }

    /// The own tree is not that of a majority. Where the others can do without this node, it takes their log
    /// (`StartLogReplacement`). Otherwise it makes sure that the log differs, not the tree alone, and stops.
    private mutating func differ(from root: TreeRoot, _ log: ReplicatedLog, _ turn: inout Turn) {
        guard !isWrong else { return }
        turn.notices.append(.treeDiffers(from: nil, size: root.size))
        if log.othersAreMajority { return giveUpLog(for: root, &turn) }
        guard isRenewed else { return renew() }
        turn.failure = .storage(
            "the first \(root.size) events of this node are not those that a majority had. "
                + "`daybook verify DIR --tree BACKUP --key VKEY` names those that differ")
    }

    /// Has the log replaced by a majority's that has the same tree. False while none is known.
    mutating func giveUpLog(_ turn: inout Turn) -> Bool {
        guard let agreed else { return false }
        giveUpLog(for: agreed, &turn)
        return true
    }

    mutating func giveUpLog(for root: TreeRoot, _ turn: inout Turn) {
        guard !isGivenUp else { return }
        (isWrong, isGrowing, isGivenUp) = (true, true, true)
        turn.maintenance.append(.markDifference(root))
    }

    /// The tree's files are damaged: has it made again, unless that is under way.
    mutating func rebuild(_ turn: inout Turn) {
        guard isUsable, let size = report?.root.size, size >= damagedSize else { return }
        damagedSize = size
        turn.notices.append(.integrity(.rebuildsTree))
        renew()
    }

    /// Has the own tree made again from the log.
    private mutating func renew() { (isWrong, isRenewed) = (true, true) }

    private mutating func findAgreed(_ log: ReplicatedLog) {
        let voters = log.voters
        let roots = voters.compactMap { voter in
            voter == log.identity.nodeID
                ? report?.root : peers.first { $0.id == voter }?.agreed
        }
        let needed = voters.count / 2 + 1
        agreed =
            roots.count < needed
            ? nil : roots.sorted { $0.size > $1.size }[needed - 1]
    }

    // MARK: Checkpoints

    private func isCheckpointWanted(_ log: ReplicatedLog) -> Bool {
        guard let agreed, hasSigner else { return false }
        return agreed.size > max(proposed, log.ledger.checkpoint?.size ?? 0)
    }

    /// A request waits for the events so far to be signed. Later requests do not raise the size, which
    /// a majority might then never reach; gateways repeat theirs.
    mutating func hasten(_ log: ReplicatedLog, now: Instant) {
        let size: UInt64 = log.ledger.nextSequence.value
        guard log.serves, hasSigner, awaitedSize == nil,
            size > max(proposed, log.ledger.checkpoint?.size ?? 0)
        else { return }
        awaitedSize = size
        due = min(due, now)
    }

    /// When the next checkpoint is due: sooner once a majority has the events that requests wait for.
    private var nextCheckpoint: Instant {
        guard let awaitedSize, awaitedSize <= agreed?.size ?? 0 else { return checkpointDue }
        return min(checkpointDue, proposedAt.advanced(byNanoseconds: Self.hastenedNanoseconds))
    }

    /// A leader puts what a majority has into the log, from time to time.
    mutating func proposeCheckpoint(_ log: inout ReplicatedLog, _ turn: inout Turn) {
        // A node that serves again has either applied or lost its earlier proposals.
        guard log.serves else { return (proposed, proposedAnchor, awaitedSize) = (0, .zero, nil) }
        // A complete export waits for the records of erasures to be signed, so these hasten it.
        let erasure = log.ledger.retention.erased.last?.index ?? .zero
        let isHastened =
            erasure > signedErasure
            && turn.now.nanoseconds(since: proposedAt) >= Self.hastenedNanoseconds
        guard turn.now >= nextCheckpoint || isHastened, isCheckpointWanted(log), let agreed else {
            return
        }
        if log.catalogue.header(at: erasure)?.nextSequence.value ?? 0 <= agreed.size {
            signedErasure = erasure
        }
        (proposed, proposedAt) = (agreed.size, turn.now)
        if awaitedSize ?? 0 <= agreed.size { awaitedSize = nil }
        checkpointDue = turn.now.advanced(byNanoseconds: log.settings.checkpointNanoseconds)
        log.propose(.checkpoint(size: agreed.size, root: agreed.hash), &turn)
    }

    /// Responds to `TreeItem.anchor`. One anchor is proposed at a time, and gateways ask again.
    mutating func keepAnchor(
        of holder: UInt64, at size: UInt64, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) -> Fetched.Outcome {
        guard log.serves else { return .damaged }
        guard size <= log.ledger.nextSequence.value else { return .absent }
        guard log.ledger.anchors.size(of: holder) < size else { return .found }
        if proposedAnchor <= log.ledger.applied {
            proposedAnchor = log.propose(.anchor(holder: holder, size: size), &turn)
        }
        return .damaged
    }
}

extension ReadFailure {
    fileprivate var isOfTreeFiles: Bool {
        switch self {
        case .corrupt(let file, _, _): file.hasPrefix(FileName.treeHead)
        case .disk(let error): error.isUnreadable && error.file.hasPrefix(FileName.treeHead)
        }
    }
}
