// Invariants:
// - a sequence is in a set only if a record that is in the signed tree, and after it, says so
// - only sequences of the run are kept, so memory does not grow with the number of records

import Bytes
import ExportFormat
import JSON
package import Records
package import Transparency

/// The events of a run that the log has recorded as removed, from `removals-*.ndjson`.
package struct ProvenRemovals {
    private let run: Range<UInt64>
    private let root: TreeRoot
    private var compacted: SequenceSet = .init()
    private var erased: SequenceSet = .init()
    private var expired: SequenceSet = .init()
    private var baseline: SequenceSet = .init()
    private var lastRecord: Sequence?
    private var evidence: EvidenceReader = .init()
    private var document: JSONDocument = .init(valueLimit: 128)
    private var hash: TreeHash = .init()

    package init(run: Range<UInt64>, root: TreeRoot) {
        self.run = run
        self.root = root
    }

    /// Whether a record confirms this label.
    package func confirm(_ reason: EvidenceRow.Reason, of sequence: UInt64) -> Bool {
        switch reason {
        case .compacted: compacted.contains(Sequence(sequence))
        case .erased: erased.contains(Sequence(sequence))
        case .expired: expired.contains(Sequence(sequence))
        case .other, .administration, .outside: false
        }
    }

    /// Whether the log recorded the stub when it found it, as after an upgrade or a restore.
    func isBaseline(_ sequence: UInt64) -> Bool { baseline.contains(Sequence(sequence)) }

    /// Verifies the next member, and adds what it proves.
    package mutating func add(_ member: [UInt8], named name: String) throws(ProofError) {
        var lines = try MemberLines(member, of: name)
        while !lines.isAtEnd {
            let text: [UInt8] = lines.next()
            guard let line = try? evidence.read(text.span), let record = line.record,
                !line.hasWriterName, lastRecord.map({ $0 < line.sequence }) ?? true,
                let path = inclusionPath(lines.next())
            else { throw ProofError("\(name) is damaged") }
            lastRecord = line.sequence
            let sequence: UInt64 = line.sequence.value
            guard
                TreeProof.isIncluded(
                    line.leafHash, at: sequence, size: root.size, root: root.hash, path: path, &hash
                )
            else { throw ProofError("record \(sequence) in \(name) is not in the log") }
            if let removal = RemovalRecord(record, in: line.bytes.span, sequence: line.sequence) {
                guard addBitmaps(of: removal, from: &lines) else {
                    throw ProofError("a bitmap in \(name) is not that of record \(sequence)")
                }
            } else if let events = RemovalRecord.erasedSequences(
                of: record, in: line.bytes.span, sequence: line.sequence)
            {
                for event in events where run.contains(event.value) { erased.insert(event) }
            } else {
                throw ProofError("record \(sequence) in \(name) is no removal and no erasure")
            }
        }
    }

    private mutating func inclusionPath(_ line: [UInt8]) -> [Digest]? {
        guard (try? document.parse(line.span)) != nil,
            let array = document.member("inclusion", of: document.root, in: line.span),
            document.kind(array) == .array
        else { return nil }
        var hashes: [[UInt8]] = []
        var element: Int? = document.firstChild(of: array)
        while let node = element {
            guard let hash = base64(node, line), hash.count == Digest.byteCount else { return nil }
            hashes.append(hash)
            element = document.next(after: node, in: array)
        }
        let list: String = hashes.map { "\"\(Base64.encode($0))\"" }.joined(separator: ",")
        guard line.elementsEqual("{\"inclusion\":[\(list)]}".utf8) else { return nil }
        return hashes.map { Digest($0) }
    }

    /// Takes the lines with bitmaps that follow a record. False if one is not the record's.
    private mutating func addBitmaps(
        of removal: RemovalRecord, from lines: inout MemberLines
    ) -> Bool {
        var previous: Sequence?
        while lines.nextLine(startsWith: "{\"first\":") {
            guard let bitmaps = bitmaps(lines.next(), of: removal),
                previous.map({ $0 < bitmaps.first }) ?? true
            else { return false }
            previous = bitmaps.first
            let first: UInt64 = bitmaps.first.value
            for number in (first..<(first + UInt64(bitmaps.count))).clamped(to: run) {
                let sequence = Sequence(number)
                let isCompacted: Bool = bitmaps.isCompacted(sequence)
                let isErased: Bool = bitmaps.isErased(sequence)
                if isCompacted { compacted.insert(sequence) }
                if isErased { erased.insert(sequence) }
                let isExpired: Bool = bitmaps.isExpired(sequence)
                if isExpired { expired.insert(sequence) }
                if removal.isBaseline, isCompacted || isErased || isExpired {
                    baseline.insert(sequence)
                }
            }
        }
        return true
    }

    private mutating func bitmaps(_ line: [UInt8], of removal: RemovalRecord) -> RemovalBitmaps? {
        guard (try? document.parse(line.span)) != nil,
            let compacted = base64(document.member("compacted", of: 0, in: line.span), line),
            let erased = base64(document.member("erased", of: 0, in: line.span), line)
        else { return nil }
        let expired: [UInt8]? = base64(document.member("expired", of: 0, in: line.span), line)
        let last: String = expired.map { ",\"expired\":\"\(Base64.encode($0))\"}" } ?? "}"
        let end: String =
            ",\"compacted\":\"\(Base64.encode(compacted))\",\"erased\":\"\(Base64.encode(erased))\""
            + last
        for range in removal.ranges {
            let start: String = "{\"first\":\(range.first.value)"
            guard line.starts(with: start.utf8),
                line.dropFirst(start.utf8.count).elementsEqual(end.utf8)
            else { continue }
            return RemovalBitmaps(
                compacted: compacted, erased: erased, expired: expired, matching: range)
        }
        return nil
    }

    private func base64(_ node: Int?, _ line: [UInt8]) -> [UInt8]? {
        guard let node, let text = document.string(node, from: line.span) else { return nil }
        return Base64.decode(text)
    }
}
