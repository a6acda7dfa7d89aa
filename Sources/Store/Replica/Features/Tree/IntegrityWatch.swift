import Bytes
import Consensus
import Crypto
import Ledger
import Maintenance
import PeerWire
package import Records
import SegmentLog

// Invariants:
// - an audit counts only for the file digest that it was made of
// - a finding stands until the same segment passes an audit, or the tree is made again
// - one urgent audit is with the maintainer at a time

/// A change in the integrity of a node's files, for its log.
package enum IntegrityNotice: Equatable, Sendable {
    case altered(Alterations)
    case repaired(Alterations)
    /// A peer's archive differs, so all segments are audited now.
    case disputed
    /// A majority has another archive, which this node takes.
    case outvoted
    /// A peer's files contradict the tree, so this node keeps its own.
    case refused(Alteration)
    /// The leader's log contradicts this node's, which therefore ignores that leader.
    case diverged(leader: NodeID)
    /// The tree's files are damaged, and are made again from the log.
    case rebuildsTree
}

/// Collects the scrubber's audits, decides whether this node's archive is intact, and has it
/// repaired or raises the alarm.
struct IntegrityWatch {
    /// How long a finding waits for its repair before it is recorded as unrepaired.
    static let alarmNanoseconds: UInt64 = 5_000_000_000

    /// How often stubs are compared with removal records, unless a scrub pass is shorter.
    static let stubCheckNanoseconds: UInt64 = 60_000_000_000

    private enum Alarm {
        case waiting(until: Instant)
        case raised(IntegrityReport)
    }

    private struct Passed {
        let digest: Digest
        let lastIndex: LogIndex
        let stubCount: UInt64
        let stubs: RemovalRange?
    }

    var recorder: IntegrityRecorder
    private var comparison = ArchiveComparison()
    /// Segments that passed an audit, by first index.
    private var passed: [LogIndex: Passed] = [:]
    /// Segments that did not, in log order.
    private var findings: [SegmentAudit] = []
    /// Segments to audit ahead of the scrubber, the next one last.
    private var urgent: [LogIndex] = []
    /// Segments whose stubs no removal record names.
    private var unrecorded = Alterations()
    /// Why a peer's files were refused. It stands until the archive shows a later compaction.
    private var refusal: (alteration: Alteration, compactedThrough: LogIndex)?
    private var stubCheckDue = Instant.zero
    /// Entries through here were applied before the start, so only audits see their records.
    private let appliedAtStart: LogIndex
    private var isAuditing = false
    private var isDisputed = false
    private var alarm: Alarm?
    /// The log forgets old request ids, and this node must not report the alarm again then.
    private var recordedAlarm: Identifier?
    private var cached: (version: UInt64, summary: ArchiveSummary)?
    private var treeRebuilds = 0

    init(repairs: [IntegrityReport], applied: LogIndex) {
        recorder = IntegrityRecorder(repairs: repairs)
        appliedAtStart = applied
    }

    /// The first thing that is wrong with this node's files and not repaired.
    var alteration: Alteration? {
        findings.first?.alterations.listed.first ?? unrecorded.listed.first ?? comparison.objection
            ?? refusal?.alteration
    }

    mutating func noteRefusal(_ alteration: Alteration, _ log: ReplicatedLog, _ turn: inout Turn) {
        refusal = (alteration, log.catalogue.archive.compactedThrough)
        turn.notices.append(.integrity(.refused(alteration)))
        turn.hasNews = true
    }

    // MARK: Audits

    /// `isUrgent`: it answers a task of `continueAudits`, and not a step of the scrubber.
    mutating func take(
        _ result: AuditResult, isUrgent: Bool, _ tree: inout TreeWatch, _ log: inout ReplicatedLog,
        _ turn: inout Turn
    ) {
        if isUrgent { isAuditing = false }
        follow(tree)
        switch result {
        case .audited(let audit) where !audit.matchesManifest: take(audit, &log, &turn)
        case _ where !tree.isUsable: break
        case .audited(let audit): take(audit, &log, &turn)
        case .damagedTree: tree.rebuild(&turn)
        case .skipped: break
        }
        continueAudits(log, &turn)
    }

    /// Drops the findings that rested on the old tree alone, once the tree is rebuilt.
    private mutating func follow(_ tree: TreeWatch) {
        guard treeRebuilds != tree.rebuilds else { return }
        treeRebuilds = tree.rebuilds
        findings.removeAll(where: \.matchesManifest)
    }

    private mutating func take(
        _ audit: SegmentAudit, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        let first: LogIndex = audit.segment.firstIndex
        // Segments may have been merged since they were audited.
        let entries: ClosedRange<LogIndex> = first...audit.segment.lastIndex
        let isKnown: (SegmentAudit) -> Bool = { entries.contains($0.segment.firstIndex) }
        guard let alteration = audit.alterations.listed.first else {
            passed[first] = Passed(
                digest: audit.segment.digest, lastIndex: audit.segment.lastIndex,
                stubCount: audit.stubCount, stubs: audit.stubs)
            log.removals.insert(audit.removals)
            // Damage that a compaction has dropped is not repaired.
            let repaired = findings.filter(isKnown).filter {
                $0.segment == audit.segment || $0.alterations.listed.first?.kind != .damaged
            }
            findings.removeAll(where: isKnown)
            for finding in repaired { noteRepair(of: finding.alterations, &log, &turn) }
            return
        }
        let known: [Alterations] = findings.filter(isKnown).map(\.alterations)
        passed[first] = nil
        if !audit.matchesManifest, !log.peers.isEmpty {
            log.note(damaged: first)
            // Damage has its own report, and a file under repair tells nothing new.
            if alteration.kind == .damaged || !known.isEmpty { return }
        }
        if known != [audit.alterations] {
            turn.notices.append(.integrity(.altered(audit.alterations)))
            turn.hasNews = true
        }
        findings.removeAll(where: isKnown)
        findings.insert(audit, at: findings.count { $0.segment.firstIndex < first })
    }

    mutating func noteRepair(
        of alterations: Alterations, _ log: inout ReplicatedLog, _ turn: inout Turn
    ) {
        if let first = alterations.listed.first, first.kind.isOfEvents {
            log.settings.differedFrom = first.sequence
        }
        turn.notices.append(.integrity(.repaired(alterations)))
        turn.hasNews = true
        recorder.add(repair: report(alterations, repairedAt: turn.wall, log), &turn)
    }

    private func report(
        _ alterations: Alterations, repairedAt time: Timestamp?, _ log: ReplicatedLog
    ) -> IntegrityReport {
        var occasion: [UInt8] = []
        for alteration in alterations.listed { alteration.append(to: &occasion) }
        // Without a time, an alarm is the same one after a restart.
        occasion.append(littleEndian: time?.microseconds ?? 0)
        return IntegrityReport(
            node: log.identity.nodeID, isRepaired: time != nil, alterations, occasion: occasion)
    }

    /// A proof of these events failed, or a chunk with them: their segments are audited now.
    mutating func suspect(_ sequences: Range<UInt64>, _ log: ReplicatedLog, _ turn: inout Turn) {
        let archive: Manifest = log.catalogue.archive
        guard let start = archive.place(holding: Sequence(sequences.lowerBound)) else { return }
        for segment in archive.segments[start...] {
            guard segment.firstSequence.value < sequences.upperBound else { break }
            if !findings.contains(where: { $0.segment == segment }) { expedite(segment.firstIndex) }
        }
        continueAudits(log, &turn)
    }

    private mutating func expedite(_ first: LogIndex) {
        if !urgent.contains(first) { urgent.append(first) }
    }

    private mutating func continueAudits(_ log: ReplicatedLog, _ turn: inout Turn) {
        let archive: Manifest = log.catalogue.archive
        while !isAuditing, let first = urgent.popLast() {
            guard let index = archive.place(holding: first), !log.damaged.contains(first) else {
                continue
            }
            isAuditing = true
            turn.maintenance.append(.audit(archive.segments[index]))
        }
    }

    // MARK: Once a second

    mutating func note(_ health: NodeHealth, of peer: NodeID, now: Instant) {
        comparison.note(health.archive, of: peer, now: now)
        recorder.note(health.report, of: peer)
    }

    /// Compares the archive with the peers', and returns what to tell them of it.
    mutating func review(
        _ tree: inout TreeWatch, _ log: ReplicatedLog, _ turn: inout Turn
    ) -> ArchiveSummary? {
        follow(tree)
        guard tree.isUsable else { return nil }
        let archive: Manifest = log.catalogue.archive
        expediteReplaced(archive, log)
        checkStubs(archive, log, now: turn.now)
        comparison.keep(log.peers, now: turn.now)
        var own: ArchiveSummary = summary(of: archive)
        if comparison.differs(from: own) { own.verifiedStubCount = verify(archive) }
        let verdict = comparison.judge(
            own, of: log.identity.nodeID,
            isAltered: findings.contains { archive.names($0.segment) }, voters: log.voters,
            sharesTree: { tree.isShared(with: $0, through: archive.nextSequence) })
        if verdict == .disputed, !isDisputed { turn.notices.append(.integrity(.disputed)) }
        isDisputed = verdict != .agreed
        if verdict == .outvoted, tree.giveUpLog(&turn) {
            turn.notices.append(.integrity(.outvoted))
            return nil
        }
        continueAudits(log, &turn)
        return own
    }

    /// Audits again what was found altered, once a repair or a compaction has changed its file.
    private mutating func expediteReplaced(_ archive: Manifest, _ log: ReplicatedLog) {
        for audit in findings {
            let first: LogIndex = audit.segment.firstIndex
            let isMended: Bool =
                !audit.matchesManifest && !log.peers.isEmpty && !log.damaged.contains(first)
            if isMended || !archive.names(audit.segment) { expedite(first) }
        }
    }

    /// Judges only when all removal records are known, and the files are those of the applied log.
    private mutating func checkStubs(_ archive: Manifest, _ log: ReplicatedLog, now: Instant) {
        let done: LogIndex = log.ledger.retention.compactedThrough
        // After a start the files may be ahead of the applied entries, but not a serving leader's.
        guard now >= stubCheckDue, log.ledger.hasRemovalBaseline,
            log.ledger.applied >= archive.lastIndex,
            archive.compactedThrough == done || log.serves && archive.compactedThrough > done
        else { return }
        stubCheckDue = now.advanced(
            byNanoseconds: min(Self.stubCheckNanoseconds, log.settings.scrubPeriodNanoseconds))
        let firsts: Set<LogIndex> = Set(archive.segments.map(\.firstIndex))
        passed = passed.filter { firsts.contains($0.key) }
        var found = Alterations()
        for segment in archive.segments {
            // The audit of one input has not seen the records in the rest of a merged segment.
            guard let known = passed[segment.firstIndex],
                known.lastIndex >= min(segment.lastIndex, appliedAtStart)
            else {
                if segment.firstIndex <= appliedAtStart { return }
                continue
            }
            guard known.digest == segment.digest,
                let alteration = known.stubs.flatMap(log.removals.alteration)
            else { continue }
            found.append(alteration)
        }
        unrecorded = found
    }

    private mutating func summary(of archive: Manifest) -> ArchiveSummary {
        if let cached, cached.version == archive.version { return cached.summary }
        var digests: [UInt8] = []
        for segment in archive.segments { segment.digest.append(to: &digests) }
        let summary = ArchiveSummary(
            lastIndex: archive.lastIndex, compactedThrough: archive.compactedThrough,
            digest: Digest(SHA256().hash(digests)))
        cached = (archive.version, summary)
        return summary
    }

    /// The number of stubs if all segments have passed an audit. Otherwise the rest become urgent.
    private mutating func verify(_ archive: Manifest) -> UInt64? {
        guard urgent.isEmpty, !isAuditing else { return nil }
        var stubCount: UInt64 = 0
        for segment in archive.segments {
            if let known = passed[segment.firstIndex], known.digest == segment.digest {
                stubCount += known.stubCount
            } else if !findings.contains(where: { $0.segment == segment }) {
                urgent.append(segment.firstIndex)
            }
        }
        return urgent.isEmpty && findings.isEmpty ? stubCount : nil
    }

    /// This node's next report for the leader: a repair, or an alarm that has waited long enough.
    mutating func nextReport(_ log: ReplicatedLog, _ turn: inout Turn) -> IntegrityReport? {
        if refusal?.compactedThrough != log.catalogue.archive.compactedThrough { refusal = nil }
        switch alarm {
        case _ where alteration == nil: alarm = nil
        case .raised(let report) where report.first == alteration: break
        case nil, .raised:
            let wait: UInt64 = log.peers.isEmpty ? 0 : Self.alarmNanoseconds
            alarm = .waiting(until: turn.now.advanced(byNanoseconds: wait))
        case .waiting(let until): if until <= turn.now { raiseAlarm(log, &turn) }
        }
        if case .raised(let report) = alarm, report.id != recordedAlarm {
            guard log.hasRecorded(report) else { return recorder.next(alarm: report, log, &turn) }
            recordedAlarm = report.id
        }
        return recorder.next(alarm: nil, log, &turn)
    }

    private mutating func raiseAlarm(_ log: ReplicatedLog, _ turn: inout Turn) {
        var all = Alterations()
        for audit in findings { all.append(contentsOf: audit.alterations) }
        all.append(contentsOf: unrecorded)
        if let objection = comparison.objection { all.append(objection) }
        if let refusal { all.append(refusal.alteration) }
        alarm = .raised(report(all, repairedAt: nil, log))
        // Findings are logged as they come.
        if findings.isEmpty { turn.notices.append(.integrity(.altered(all))) }
    }
}
