import PeerWire
import Records

/// Finds ends for the run of a tar export. Its first and last line need a leaf: a pruned run has no
/// time to show, and its subtrees cannot be cut.
struct RunEnds: Sendable {
    private enum Stage {
        /// Reads backwards from before this sequence; nil at first.
        case first(until: Sequence?)
        case last(from: Sequence?)
        case done
    }

    private var stage: Stage = .first(until: nil)

    /// The next read for the run `from..<until`; nil once both ends are known.
    func nextRead(from: Sequence, until: Sequence?) -> SliceRequest? {
        var filter = EventFilter()
        filter.resources = .all
        var request = SliceRequest(
            from: .zero, until: nil, form: .moments, byteLimit: GatewayLimits.pageBytes,
            filter: filter)
        request.matchLimit = 1
        switch stage {
        case .first(let rest):
            guard from < .greatest else { return nil }
            (request.until, request.isFalling) = (rest ?? from.advanced(by: 1), true)
        case .last(let rest):
            guard let until, until > from else { return nil }
            request.from = rest ?? until.advanced(by: -1)
        case .done: return nil
        }
        return request
    }

    /// Takes the response to `nextRead`, and widens the run to the nearest leaves.
    mutating func take(_ slice: Slice, from: inout Sequence, until: inout Sequence?) {
        let leaf: Sequence? = slice.places.first?.sequence
        switch stage {
        case .first:
            guard leaf != nil || slice.head.next == .zero else {
                return stage = .first(until: slice.head.next)
            }
            if from < slice.head.end { from = leaf ?? .zero }
            stage = .last(from: nil)
        case .last:
            guard leaf != nil || slice.head.next >= slice.head.end else {
                return stage = .last(from: slice.head.next)
            }
            if let leaf { until = leaf.advanced(by: 1) }
            stage = .done
        case .done: break
        }
    }
}
