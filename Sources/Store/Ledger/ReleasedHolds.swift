import Bytes
package import Records

extension Retention {
    /// The commands about holds that are no longer in force, in log order. Each has its unique_id
    /// until an expiry rewrites its segment.
    package var releasedHoldEntries: [LogIndex] {
        let held: Set<Digest> = Set(holds.map(\.mark))
        return naming.filter { !held.contains($0.mark) && !erasures.contains($0.mark) }.map(\.index)
    }
}
