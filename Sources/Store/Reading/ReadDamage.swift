import PeerWire
import Records
import SegmentLog

/// Why a piece of a `ReadJob` cannot be read, and which events that costs.
struct ReadDamage: Error {
    let reason: String
    /// False for a malformed record, and for errors that may pass, such as a lack of descriptors.
    private var isLoss: Bool = false
    /// The unreadable entry; nil if the whole piece is unreadable.
    private var place: Place?

    init(reason: String) { self.reason = reason }

    init(_ failure: ReadFailure, at place: Place? = nil) {
        reason = "\(failure)"
        isLoss = if case .disk(let error) = failure { error.isUnreadable } else { true }
        self.place = place
    }

    /// The piece's unreadable events; nil if they are not known to be lost.
    func sequences(in piece: ReadJob.Piece) -> Range<Sequence>? {
        guard isLoss else { return nil }
        let all = piece.records.start(isFalling: false)..<piece.records.start(isFalling: true)
        guard let header = place?.header else { return all }
        return all.clamped(to: header.firstSequence..<header.nextSequence)
    }

    /// Where a reader can continue. It also passes up to `ReadJob.placedEntries` further unreadable
    /// entries of an archived segment, so that a lost file does not cost a round trip for each.
    func end(in piece: ReadJob.Piece, of job: ReadJob, _ source: any EntrySource) -> Sequence? {
        guard let lost = sequences(in: piece) else { return nil }
        let isFalling = job.request.isFalling
        var end = isFalling ? lost.lowerBound : lost.upperBound
        let limit = piece.records.start(isFalling: !isFalling)
        guard end != limit, case .archived(let segment, let manifest) = piece.location,
            let places = try? source.places(of: segment, in: manifest)
        else { return end }
        for _ in 0..<ReadJob.placedEntries where end != limit {
            let index = places.index(holding: isFalling ? end.advanced(by: -1) : end)
            let next = places.place(of: index, term: manifest.term(at: index))
            do throws(ReadFailure) {
                _ = try source.entry(at: next)
                return end
            } catch {
                guard let more = ReadDamage(error, at: next).sequences(in: piece) else {
                    return end
                }
                end = isFalling ? more.lowerBound : more.upperBound
            }
        }
        return end
    }
}
