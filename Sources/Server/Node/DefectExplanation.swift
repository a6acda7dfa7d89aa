import Records
import SegmentLog

extension LogDefect {
    /// The defect for the reader of a start's messages, including those that only a start finds.
    var explanation: String {
        switch self {
        case .missingManifest(let segment):
            "no manifest is left, and the compacted segment \(segment) cannot be read without one"
        case .missingState(let segment):
            "no state file is intact, and none can be rebuilt, because \(segment) was compacted"
        case .indexTable: "the index table is not readable"
        case .voteBehindLog(let stored, let log):
            "the vote (term \(stored)) is older than the log (term \(log)), so the disk was set "
                + "back to an earlier state"
        case .persist: "no readable record says how far the log was durable"
        case .unjudgeable: "nothing readable tells whether the entry there was acknowledged"
        case .contradicted(let position):
            "another file names entry \(position.index) of term \(position.term), which "
                + "contradicts this one"
        default: text
        }
    }
}
