import Bytes
import Records

/// Which entries other than those of audit events expire. What changes access, holds, erasures and
/// the cluster's members or rules stays for good.
enum AdministrativeExpiry {
    /// Whether the entry at `start` of `bytes` goes, once it is past the cluster's bound.
    ///
    /// The output begins at `outputFirst` and gets a removal record of its own, which replaces
    /// earlier ones from there on. A SEAL is not asked about.
    static func drops(
        _ entry: EntryHeader, _ bytes: Span<UInt8>, at start: Int, outputFirst: Sequence
    ) throws(EntryDefect) -> Bool {
        switch entry.kind {
        case .noOperation, .compact, .compactAbandoned, .collect, .checkpoint: return true
        case .genesis, .membership, .erase, .upgrade, .events, .seal, .pruned: return false
        case .compactDone, .directory: break
        }
        var offset: Int = start + entry.bodyRange.lowerBound
        let end: Int = start + entry.bodyRange.upperBound
        for ordinal in 0..<entry.recordCount {
            let stored = try StoredHead(decoding: bytes, at: offset, end: end)
            guard stored.resource == .administration else { return false }
            if entry.kind == .compactDone {
                let record: RemovalRecord? = RemovalRecord(
                    try RecordView(decoding: bytes, at: offset, end: stored.range.upperBound),
                    in: bytes, sequence: entry.firstSequence.advanced(by: ordinal))
                guard let record, record.restart == nil,
                    record.ranges.allSatisfy({ $0.first >= outputFirst }),
                    record.readers.groups.allSatisfy({ $0.ranges[0].lowerBound >= outputFirst })
                else {
                    return false
                }
            }
            offset = stored.range.upperBound
        }
        guard entry.kind == .directory, entry.recordCount > 0 else { return true }
        var cursor = ByteCursor(offset..<end)
        let command = try? DirectoryCommand(&cursor, bytes)
        switch command?.change {
        case .look: return command?.request.high != FiledRecord.lastingRequest
        case .compact, .stopCompaction, .directory(.createSession), .directory(.signIn),
            .directory(.deleteSession):
            return true
        default: return false
        }
    }
}
