package import Bytes
package import Records

/// How far a node is with the compaction that is open, from it to the leader. It is sent again and
/// again until the compaction is over: a new leader knows nothing of what the last one heard.
package struct CompactionReport: Equatable, Sendable {
    package enum Stage: Equatable, Sendable {
        /// The files are there, one for each input, with these digests. `removals`: the ranges
        /// that the step has to record; nil before `LogRules.v4`.
        case made([Digest], removals: [RemovalRange]? = nil)
        /// The command's time and this node's clock disagree: it takes no part in the decision.
        case withheld
        /// An input of its own is damaged or missing.
        case failed
        /// Its manifest names the outputs, durably.
        case swapped
        /// It neither has the outputs nor can make them; its files show the compactions through
        /// `has`. Sent from `LogRules.v4` on.
        case lacking(has: LogIndex)
    }

    /// The COMPACT entry.
    package let compaction: LogIndex
    package let stage: Stage
    /// The events that the outputs lose. Sent with `made` for a policy by age, from `LogRules.v6` on,
    /// unless they exceed `RemovedRanges.stepLimit`.
    package private(set) var readers: RemovedRanges?
    /// Sent with `made`, from `LogRules.v8` on.
    package private(set) var removed: RemovedAmount?

    package init(
        compaction: LogIndex, stage: Stage, readers: RemovedRanges? = nil,
        removed: RemovedAmount? = nil
    ) {
        self.compaction = compaction
        self.stage = stage
        if case .made(_, _?) = stage { (self.readers, self.removed) = (readers, removed) }
    }

    package init(_ payload: Range<Int>, _ bytes: Span<UInt8>) throws(ByteDefect) {
        var cursor = ByteCursor(payload)
        compaction = LogIndex(try cursor.integer(bytes))
        switch try cursor.integer(bytes, as: UInt8.self) {
        case 1: stage = .made(try Self.outputs(&cursor, bytes))
        case 2: stage = .withheld
        case 3: stage = .failed
        case 4: stage = .swapped
        case 5: stage = .lacking(has: LogIndex(try cursor.integer(bytes)))
        case let code where code == 6 || code == 7:
            let outputs: [Digest] = try Self.outputs(&cursor, bytes)
            let count: UInt32 = try cursor.integer(bytes)
            guard count <= outputs.count else { throw ByteDefect(offset: cursor.offset - 4) }
            var removals: [RemovalRange] = []
            for _ in 0..<count { removals.append(try RemovalRange(&cursor, bytes)) }
            stage = .made(outputs, removals: removals)
            if code == 7 { readers = try RemovedRanges(&cursor, bytes) }
            if cursor.remaining > 0 { removed = try RemovedAmount(&cursor, bytes) }
        default: throw ByteDefect(offset: cursor.offset - 1)
        }
        try cursor.finish()
    }

    private static func outputs(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> [Digest] {
        let count: UInt32 = try cursor.integer(bytes)
        guard Int(count) * Digest.byteCount <= cursor.remaining else {
            throw ByteDefect(offset: cursor.offset - 4)
        }
        var outputs: [Digest] = []
        for _ in 0..<count { outputs.append(try Digest(&cursor, bytes)) }
        return outputs
    }

    package func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: compaction.value)
        switch stage {
        case .made(let outputs, let removals):
            payload.append(removals == nil ? 1 : readers == nil ? 6 : 7)
            payload.append(littleEndian: UInt32(outputs.count))
            for output in outputs { output.append(to: &payload) }
            guard let removals else { return }
            payload.append(littleEndian: UInt32(removals.count))
            for range in removals { range.append(to: &payload) }
            readers?.append(to: &payload)
            removed?.append(to: &payload)
        case .withheld: payload.append(2)
        case .failed: payload.append(3)
        case .swapped: payload.append(4)
        case .lacking(let index):
            payload.append(5)
            payload.append(littleEndian: index.value)
        }
    }
}
