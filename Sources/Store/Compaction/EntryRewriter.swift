import Bytes
import Crypto
import Records

/// Makes the body of an output's entry from the input's, and counts what changes.
struct EntryRewriter {
    private struct Judged {
        let stored: StoredHead
        let sequence: Sequence
        let recordedAt: Timestamp
        let fate: RecordFate
    }

    private let rules: CompactionRules
    private let isWriting: Bool
    private var fates: RecordFates
    private var losses: ReaderLosses
    private var stubs: StubEncoder = .init(hash: SHA256())
    private var digests: RecordDigests = .init()
    private var leaf: Leaf = .init(hash: SHA256())
    /// The stored records of the entry that was judged last, and what follows them.
    private var judged: [Judged] = []
    private var payload: Range<Int> = 0..<0
    /// The expired events since the last survivor, also those of earlier entries.
    var run: PrunedRunBuilder
    var tally: SegmentTally = .init()
    /// The stubs and runs of the output, old and new.
    private(set) var removals: RemovalBitmaps
    private(set) var listing: RemovalListing

    /// `sequences` are those of the output. Without `isWriting` it only counts.
    init(
        _ sequences: Range<Sequence>, rules: CompactionRules, superseded: SupersededBits,
        isWriting: Bool
    ) {
        self.rules = rules
        self.isWriting = isWriting
        fates = RecordFates(rules, superseded, from: sequences.lowerBound)
        run = PrunedRunBuilder(anchors: rules.expiry.anchors, isHashing: isWriting)
        removals = RemovalBitmaps(sequences)
        listing = RemovalListing(rules)
        losses = ReaderLosses(rules.readers, in: sequences)
    }

    /// Decides about the entry at `start`; true if nothing of it survives an expiry. `prune` or
    /// `rewrite` follows.
    mutating func judge(
        _ entry: EntryHeader, _ bytes: Span<UInt8>, at start: Int
    ) throws(EntryDefect) -> Bool {
        var offset: Int = start + entry.bodyRange.lowerBound
        let end: Int = start + entry.bodyRange.upperBound
        judged.removeAll(keepingCapacity: true)
        var ordinal: Int = 0
        while ordinal < entry.recordCount {
            let stored = try StoredHead(decoding: bytes, at: offset, end: end)
            let sequence: Sequence = entry.firstSequence.advanced(by: ordinal)
            let recordedAt: Timestamp = entry.timestamp.advanced(byMicroseconds: ordinal)
            var fate = try fates.fate(of: stored, bytes, sequence, recordedAt)
            if case .compacted = fate, rules.isUnread(sequence) {
                fate = .stays
                tally.spared += 1
                losses.count(
                    nil, in: bytes, at: sequence, recordedAt: recordedAt, isSpared: true,
                    to: &tally.readers)
            }
            try listing.note(fate, of: stored, bytes, sequence, recordedAt)
            if fates.endsEvent(fate, of: stored, at: sequence) { tally.wholeEvents += 1 }
            judged.append(
                Judged(stored: stored, sequence: sequence, recordedAt: recordedAt, fate: fate))
            ordinal += stored.sequenceCount
            guard ordinal <= entry.recordCount else { throw .record(offset: offset) }
            offset = stored.range.upperBound
        }
        payload = offset..<end
        guard rules.policy == .expire else { return false }
        if entry.kind == .pruned { return true }
        guard isPastBound(entry) else { return false }
        if entry.kind == .events { return judged.allSatisfy(\.fate.isPruned) }
        guard judged.allSatisfy({ if case .stays = $0.fate { true } else { false } }) else {
            return false
        }
        return try AdministrativeExpiry.drops(entry, bytes, at: start, outputFirst: removals.first)
    }

    private func isPastBound(_ entry: EntryHeader) -> Bool {
        entry.nextSequence <= rules.cut
            && entry.timestamp.advanced(byMicroseconds: max(entry.recordCount - 1, 0))
                < rules.timeBound
    }

    /// Adds all events of the judged entry to `run`.
    mutating func prune(_ entry: EntryHeader, _ bytes: Span<UInt8>) throws(EntryDefect) {
        for one in judged { try prune(one, bytes) }
        if entry.kind != .pruned { tally.pruned += 1 }
        guard entry.kind == .compactDone else { return }
        for one in judged {
            let view = try one.stored.view(bytes)
            if let record = RemovalRecord(view, in: bytes, sequence: one.sequence) {
                listing.restate(record.readers)
            }
        }
    }

    /// Adds the hashes of events that cannot be read to `run`.
    mutating func lose(_ subtrees: [Subtree], lastRecordedAt: Timestamp) {
        for subtree in subtrees {
            removals.insert(expired: subtree.sequences)
            if subtree.height == 0 {
                tally.expired += 1
                tally.revisions += 1
                tally.dropped.append(subtree.first)
                losses.count(
                    nil, in: Span(), at: subtree.first, recordedAt: lastRecordedAt,
                    to: &tally.readers)
            } else {
                tally.stubs += subtree.count
            }
        }
        run.append(unfolded: subtrees, recordedAt: lastRecordedAt)
    }

    /// Appends the new body of the judged entry, and returns its length. `run` is empty before and
    /// after.
    mutating func rewrite(
        _ entry: EntryHeader, _ bytes: Span<UInt8>, to output: inout [UInt8]
    ) throws(EntryDefect) -> Int {
        var byteCount: Int = 0
        // Neighbours that stay are copied at once.
        var kept: Range<Int> = 0..<0
        for one in judged {
            if !one.fate.isPruned, !run.isEmpty { byteCount += append(run.takeRuns(), to: &output) }
            if case .stays = one.fate {
                count(staying: one)
                if rules.shortensDigests,
                    one.stored.resource == .auditEvent || one.stored.resource == .stub
                {
                    byteCount += copy(bytes, kept, to: &output)
                    byteCount += try shorten(one.stored, bytes, to: &output)
                    kept = 0..<0
                    continue
                }
                if rules.removesOrigin(at: one.stored.range.lowerBound, in: bytes) {
                    var record = bytes.copy(one.stored.range)
                    RecordOrigin.remove(from: &record)
                    byteCount += copy(bytes, kept, to: &output) + append(record, to: &output)
                    kept = 0..<0
                    tally.redacted += 1
                    continue
                }
                kept =
                    (kept.isEmpty ? one.stored.range : kept)
                    .lowerBound..<one.stored.range.upperBound
                continue
            }
            byteCount += copy(bytes, kept, to: &output)
            kept = 0..<0
            byteCount += try replace(one, bytes, to: &output)
        }
        byteCount += copy(bytes, kept, to: &output) + append(run.takeRuns(), to: &output)
        guard let redacted = redactedPayload(entry, bytes) else {
            return byteCount + copy(bytes, payload, to: &output)
        }
        tally.redacted += 1
        return byteCount + append(redacted, to: &output)
    }

    private func copy(_ bytes: Span<UInt8>, _ range: Range<Int>, to output: inout [UInt8]) -> Int {
        if isWriting, !range.isEmpty { output.append(bytes.extracting(range)) }
        return range.count
    }

    private func append(_ bytes: [UInt8], to output: inout [UInt8]) -> Int {
        if isWriting { output.append(contentsOf: bytes) }
        return bytes.count
    }

    // MARK: - Records

    private mutating func count(staying one: Judged) {
        switch one.stored.resource {
        case .auditEvent, .administration: tally.kept += 1
        case .stub, .erased, .expired:
            tally.stubs += 1
            removals.insert(one.stored.resource, at: one.sequence)
        case .pruned:
            tally.stubs += one.stored.sequenceCount
            removals.insert(
                expired: one.sequence..<one.sequence.advanced(by: one.stored.sequenceCount))
        }
    }

    /// Counts a whole record that the policy removes.
    private mutating func count(removing one: Judged, _ bytes: Span<UInt8>) throws(EntryDefect) {
        if one.stored.resource == .auditEvent { tally.revisions += 1 }
        guard !losses.isEmpty else { return }
        losses.count(
            try one.stored.view(bytes), in: bytes, at: one.sequence, recordedAt: one.recordedAt,
            to: &tally.readers)
    }

    /// Appends an audit event without its digest, or a compacted stub in its short form. Returns the length.
    private mutating func shorten(
        _ stored: StoredHead, _ bytes: Span<UInt8>, to output: inout [UInt8]
    ) throws(EntryDefect) -> Int {
        if stored.resource == .stub {
            let byteCount = try StubEncoder.byteCount(shorteningStubIn: stored.range, of: bytes)
            if isWriting { stubs.append(shorteningStubIn: stored.range, of: bytes, to: &output) }
            return byteCount
        }
        if isWriting {
            digests.append(omittingDigestOf: try stored.view(bytes), in: bytes, to: &output)
        }
        return stored.range.count
    }

    /// Appends what stands in the record's place, and returns its length.
    private mutating func replace(
        _ one: Judged, _ bytes: Span<UInt8>, to output: inout [UInt8]
    ) throws(EntryDefect) -> Int {
        let isStub: Bool = one.stored.resource == .stub
        switch one.fate {
        case .stays: preconditionFailure("event \(one.sequence) stays")
        case .pruned:
            try prune(one, bytes)
            return 0
        case .compacted:
            let record: RecordView = try one.stored.view(bytes)
            tally.compacted += 1
            try count(removing: one, bytes)
            removals.insert(.stub, at: one.sequence)
            if isWriting {
                stubs.append(
                    compacting: record, in: bytes, sequence: one.sequence,
                    recordedAt: one.recordedAt, keepingWriter: rules.keepsWriters,
                    isShort: rules.shortensDigests, to: &output)
            }
            return StubEncoder.byteCount(
                compacting: record, in: bytes, keepingWriter: rules.keepsWriters,
                isShort: rules.shortensDigests)
        case .erased(let mark):
            let record: RecordView? = isStub ? nil : try one.stored.view(bytes)
            tally.erased += 1
            removals.insert(.erased, at: one.sequence)
            if isWriting, let record {
                stubs.append(
                    erasing: record, in: bytes, sequence: one.sequence, recordedAt: one.recordedAt,
                    closedMark: mark, to: &output)
            } else if isWriting {
                stubs.append(
                    erasingStubAt: one.stored.range.lowerBound, in: bytes, closedMark: mark,
                    to: &output)
            }
            return StubEncoder.erasedByteCount
        case .expired:
            tally.expired += 1
            if !isStub { try count(removing: one, bytes) }
            removals.insert(.expired, at: one.sequence)
            if isWriting, isStub {
                RecordStub.expired(leafEntry: try one.stored.leafEntry(bytes)).append(to: &output)
            } else if isWriting {
                stubs.append(
                    expiring: try one.stored.view(bytes), in: bytes, sequence: one.sequence,
                    recordedAt: one.recordedAt, to: &output)
            }
            return StubEncoder.expiredByteCount
        }
    }

    private mutating func prune(_ one: Judged, _ bytes: Span<UInt8>) throws(EntryDefect) {
        let stored: StoredHead = one.stored
        removals.insert(expired: one.sequence..<one.sequence.advanced(by: stored.sequenceCount))
        var hash: Digest = .zero
        switch stored.resource {
        case .pruned:
            let earlier = try PrunedRun(decoding: bytes, in: stored.range)
            guard earlier.sequences.lowerBound == one.sequence else {
                throw .record(offset: stored.range.lowerBound)
            }
            tally.stubs += earlier.count
            for subtree in earlier.subtrees {
                run.append(subtree, recordedAt: earlier.lastRecordedAt)
            }
            return
        case .auditEvent, .administration:
            tally.expired += 1
            try count(removing: one, bytes)
            guard isWriting else { break }
            hash = leaf.hash(
                of: try stored.view(bytes), in: bytes, sequence: one.sequence,
                recordedAt: one.recordedAt)
        case .stub, .erased, .expired:
            if stored.resource == .expired { tally.pruned += 1 } else { tally.expired += 1 }
            if isWriting { hash = leaf.hash(entry: try stored.leafEntry(bytes)) }
        }
        run.append(Subtree(first: one.sequence, height: 0, hash: hash), recordedAt: one.recordedAt)
    }

    // MARK: - Payloads

    /// The payload without the erased or expiring unique_id that it names, the deleted user whom it
    /// describes, or the text that it quotes; nil when it stays as it is.
    private func redactedPayload(_ entry: EntryHeader, _ bytes: Span<UInt8>) -> [UInt8]? {
        var cursor = ByteCursor(payload)
        var redacted: [UInt8] = []
        switch entry.kind {
        case .erase:
            guard case .erase(let erasure)? = try? ControlPayload(.erase, &cursor, bytes),
                !erasure.uniqueID.isEmpty, rules.erased.covers(erasure.closedMark)
            else { return nil }
            ControlPayload.erase(erasure.redacted).append(to: &redacted)
        case .directory:
            guard let command = try? DirectoryCommand(&cursor, bytes), cursor.remaining == 0
            else { return nil }
            // The state has the holds that are in force.
            let namesOldID: Bool = rules.policy == .expire && command.namedMark != nil
            if namesOldID || rules.redacts(command, at: entry.index) {
                command.redacted.append(to: &redacted)
            } else if entry.index < rules.quotesErasedBefore, let kept = command.withoutQuotedText {
                kept.append(to: &redacted)
            } else {
                return nil
            }
        default: return nil
        }
        return redacted
    }
}
