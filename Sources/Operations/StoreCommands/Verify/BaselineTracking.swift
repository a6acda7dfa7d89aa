import Bytes
import Records

/// Follows the removal baseline through the entries after a store's newest state table.
struct BaselineTracking {
    private let wasComplete: Bool
    /// The last entry that the state table covers.
    private let stateIndex: LogIndex
    /// Whether a later entry has left stubs without a record, and no baseline has ended since.
    private var isPending: Bool = false
    /// The inputs of the newest step, if it is one of `drop-damaged`.
    private var dropInputs: [Digest]?

    init(wasComplete: Bool, at stateIndex: LogIndex) {
        self.wasComplete = wasComplete
        self.stateIndex = stateIndex
    }

    /// Whether every stub must have a removal record.
    var isComplete: Bool { wasComplete && !isPending }

    /// Takes a compaction's entry, after the records in it.
    mutating func add(_ payload: ControlPayload, at index: LogIndex) {
        switch payload {
        case .compact(let step): dropInputs = step.dropsDamaged ? step.inputs : nil
        case .compactDone(_, let outputs, let isRecorded, _) where index > stateIndex:
            if !isRecorded || outputs != dropInputs ?? outputs { isPending = true }
        case .compactAbandoned(_, .outputsLost) where index > stateIndex: isPending = true
        default: break
        }
    }

    mutating func add(_ record: RemovalRecord) {
        if record.isBaselineComplete { isPending = false }
    }
}
