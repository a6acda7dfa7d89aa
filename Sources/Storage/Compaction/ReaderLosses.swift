import Records

/// Counts, for each reader, the unread revisions that a compaction removes from one segment.
struct ReaderLosses {
    private struct Reader {
        let offset: Int
        let unread: [Range<Sequence>]
        let filter: CompiledFilter?
    }

    /// Only those with unread sequences in the segment.
    private let readers: [Reader]

    init(_ scopes: [ReaderScope], in sequences: Range<Sequence>) {
        readers = scopes.enumerated().compactMap { offset, scope in
            let unread = scope.unread.filter { $0.overlaps(sequences) }
            guard !unread.isEmpty else { return nil }
            return Reader(offset: offset, unread: unread, filter: scope.filter.map { .init($0) })
        }
    }

    var isEmpty: Bool { readers.isEmpty }

    /// Adds a removed record to `counts`, which has an element for each scope. A damaged record is
    /// nil, and counts for every reader that has not passed it.
    func count(
        _ record: RecordView?, in bytes: Span<UInt8>, at sequence: Sequence, recordedAt: Timestamp,
        to counts: inout [UInt64]
    ) {
        for reader in readers where reader.unread.contains(where: { $0.contains(sequence) }) {
            if let record, let filter = reader.filter {
                guard filter.accepts(record, in: bytes, recordedAt: recordedAt) else { continue }
            } else if record?.resource == .administration {
                continue
            }
            counts[reader.offset] += 1
        }
    }
}
