import Bytes
import Records

/// Lets the revisions of one event pass only if a user owns it. The job reads the oldest revision
/// first, whose writer is the owner. An owner who cannot be determined is not that user.
struct OwnerCheck: Sendable {
    private let user: UserID
    private let oldest: Sequence
    private let wantsOldest: Bool
    private var isOwned: Bool = false

    init(of user: UserID, oldest: Sequence, wantsOldest: Bool) {
        (self.user, self.oldest, self.wantsOldest) = (user, oldest, wantsOldest)
    }

    mutating func passes(
        _ stored: StoredHead, of entry: Entry, _ sequence: Sequence
    ) throws(EntryDefect) -> Bool {
        guard sequence == oldest else { return isOwned }
        let bytes: Span<UInt8> = entry.bytes.span
        switch stored.resource {
        case .auditEvent:
            let record = try RecordView(
                decoding: bytes, at: stored.range.lowerBound, end: stored.range.upperBound)
            isOwned = record.foreignOwner == nil && Writer.user(bytes, record.writtenBy) == user
        case .stub:
            let authorship = try RecordStub(decoding: bytes, in: stored.range).authorship
            isOwned = authorship?.foreignOwner == nil && authorship?.writer.user == user
        case .administration, .erased, .expired, .pruned: break
        }
        return isOwned && wantsOldest
    }
}
