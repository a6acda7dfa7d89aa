import Records

/// Counts, for each reader, the unread revisions that a compaction removes from one segment, or spares.
/// Previews, results and notifications all have their readers from here.
///
/// COMPACT_DONE has the counts of one node of the majority. Applying it notifies of the readers that
/// have not passed their losses meanwhile. For a preview, the gateway sends each reader's unread ranges
/// and filter along.
struct ReaderLosses {
    private struct Reader {
        let scope: ReaderScope
        let unread: [Range<Sequence>]
        let filter: CompiledFilter?
        /// Its offset in the counts, once it has a revision.
        var offset: Int?
    }

    /// Only those with unread sequences in the segment.
    private var readers: [Reader]

    init(_ scopes: [ReaderScope], in sequences: Range<Sequence>) {
        readers = scopes.compactMap { scope in
            let unread = scope.unread.filter { $0.overlaps(sequences) }
            guard !unread.isEmpty else { return nil }
            return Reader(scope: scope, unread: unread, filter: scope.filter.map { .init($0) })
        }
    }

    var isEmpty: Bool { readers.isEmpty }

    /// Adds a removed or spared record to `counts`, which only this function may change. Without
    /// `record`, as after damage, it counts for every reader that has not passed it.
    mutating func count(
        _ record: RecordView?, in bytes: Span<UInt8>, at sequence: Sequence, recordedAt: Timestamp,
        isSpared: Bool = false, to counts: inout [AffectedReader]
    ) {
        for index in readers.indices
        where readers[index].scope.countsSpared == isSpared
            && readers[index].unread.contains(where: { $0.contains(sequence) })
        {
            if let record, let filter = readers[index].filter {
                guard filter.accepts(record, in: bytes, recordedAt: recordedAt) else { continue }
            } else if record?.resource == .administration {
                continue
            }
            let one = AffectedReader(readers[index].scope.id, at: sequence, recordedAt: recordedAt)
            if let offset = readers[index].offset {
                counts[offset].add(one)
            } else {
                readers[index].offset = counts.count
                counts.append(one)
            }
        }
    }
}
