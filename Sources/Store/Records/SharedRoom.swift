/// The rule by which applications share a limit of the cluster, so that none can use up another's room.
package enum SharedRoom {
    /// The share that each application may have even if the cluster is full. A cluster has a
    /// hundred applications at most, so all reserves together are about as large as the limit.
    package static func reserve(of limit: Int) -> Int { limit / 100 }

    /// Whether an application that has `own` of the `used` ones may add another. What belongs to no
    /// application counts as one more application's.
    package static func admits(used: Int, of limit: Int, own: @autoclosure () -> Int) -> Bool {
        used < limit || own() < reserve(of: limit)
    }
}
