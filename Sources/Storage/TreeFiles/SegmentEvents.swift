package import Bytes
import Crypto
package import Records
package import SegmentLog

/// The hashes of the events in one segment file, as far as its checksums are valid.
package struct SegmentEvents {
    package struct Event {
        package let leaf: Digest
        package let resource: Resource
        /// SHA-256 of its stored bytes; zeros unless it was asked for.
        package let stored: Digest

        package var isStub: Bool { resource == .stub || resource == .erased }
    }

    package private(set) var firstSequence = Sequence.zero
    package private(set) var events: [Event] = []
    package private(set) var removals: [RecordedRemoval] = []
    /// Of the file; nil unless all of it was read, up to its SEAL.
    package private(set) var digest: Digest?

    /// Reads the first `byteCount` bytes of `file`. Throws only for errors that are no damage.
    package init(
        _ file: String, byteCount: Int, on disk: some Disk, hashesStoredBytes: Bool = false
    ) throws(DiskError) {
        do throws(ReadFailure) {
            try read(file, byteCount, disk, hashesStoredBytes)
        } catch {
            if case .disk(let error) = error, !error.isUnreadable { throw error }
        }
    }

    package subscript(sequence: Sequence) -> Event? {
        guard sequence >= firstSequence else { return nil }
        let offset: UInt64 = sequence.value - firstSequence.value
        return offset < UInt64(events.count) ? events[Int(offset)] : nil
    }

    private mutating func read(
        _ file: String, _ byteCount: Int, _ disk: some Disk, _ hashesStoredBytes: Bool
    ) throws(ReadFailure) {
        let hash = SHA256()
        var leaf = Leaf(hash: hash)
        var walk = try SegmentWalk(
            disk, file: file, byteCount: byteCount, expected: nil, hashing: true)
        firstSequence = walk.header.firstSequence
        while let step = try walk.next() {
            let window: [UInt8] = walk.window
            var records = StoredRecords(step.header, at: step.range.lowerBound)
            do throws(EntryDefect) {
                while let stored = try records.next(window.span) {
                    events.append(
                        Self.event(stored, window, records, &leaf, hashesStoredBytes ? hash : nil))
                }
                if step.header.kind == .compactDone {
                    let entry = try Entry(verifying: Array(window[step.range]))
                    removals += try RecordedRemoval.all(in: entry)
                }
            } catch { throw walk.corrupt(.entry(error)) }
        }
        digest = walk.digests().root(hash)
    }

    private static func event(
        _ stored: StoredRecords.Stored, _ window: [UInt8], _ records: StoredRecords,
        _ leaf: inout Leaf, _ hash: SHA256?
    ) -> Event {
        switch stored {
        case .record(let record):
            return Event(
                leaf: leaf.hash(
                    of: record, in: window.span, sequence: records.sequence,
                    recordedAt: records.recordedAt),
                resource: record.resource,
                stored: hash.map { Digest($0.hash(Array(window[record.range]))) } ?? .zero)
        case .stub(let stub):
            var bytes: [UInt8] = []
            if hash != nil { stub.append(to: &bytes) }
            let resource: Resource = if case .erased = stub { .erased } else { .stub }
            return Event(
                leaf: leaf.hash(entry: stub.leafEntry), resource: resource,
                stored: hash.map { Digest($0.hash(bytes)) } ?? .zero)
        }
    }
}
