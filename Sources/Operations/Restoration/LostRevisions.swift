import Bytes
import Records
import SegmentInspection
import SegmentLog

/// Finds the events that `until` takes back to a revision which a compaction has removed.
struct LostRevisions {
    /// The unique_ids that have a second or later revision among the events that are left out.
    private var revised: Set<[UInt8]> = []
    /// Those of them whose newest kept revision is a stub, with its sequence.
    private var stubs: [[UInt8]: Sequence] = [:]

    /// The sequences of the stubs, in ascending order.
    var sequences: [Sequence] { stubs.values.sorted() }

    /// Reads the events that are left out. Damage there is skipped: `until` is the way around it.
    init(in log: ClosedLog, on disk: some Disk, until: Sequence?) {
        guard let until else { return }
        for file in log.segments {
            guard let descriptor = file.descriptor, descriptor.nextSequence > until,
                let bytes = try? log.bytes(of: file, on: disk)
            else { continue }
            try? file.forEachEvent(in: bytes) { stored, sequence, _ in
                guard sequence >= until, let (id, revision) = Self.revision(of: stored, in: bytes),
                    revision > Revision(1)
                else { return }
                revised.insert(id)
            }
        }
    }

    /// Takes each event that is kept, in the order of the log.
    mutating func add(_ stored: StoredRecords.Stored, at sequence: Sequence, in bytes: [UInt8]) {
        guard !revised.isEmpty, let (id, _) = Self.revision(of: stored, in: bytes),
            revised.contains(id)
        else { return }
        if case .stub = stored { stubs[id] = sequence } else { stubs[id] = nil }
    }

    /// nil for administrative, erased and expired events.
    static func revision(
        of stored: StoredRecords.Stored, in bytes: [UInt8]
    ) -> ([UInt8], Revision)? {
        switch stored {
        case .record(let record) where record.resource == .auditEvent:
            (Array(bytes[record.uniqueID]), record.revision)
        case .stub(.compacted(_, _, _, let revision, let id, _)): (id, revision)
        case .record, .stub(.erased), .stub(.expired), .pruned: nil
        }
    }
}
