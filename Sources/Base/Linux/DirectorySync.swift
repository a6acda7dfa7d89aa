internal import Glibc
internal import Synchronization

/// The fsync of a directory, which some network file systems answer with EINVAL (fsync(2)).
package enum DirectorySync {
    private static let isOptional = Atomic(false)

    /// From now on this process accepts file systems without it. A node must never call this: its
    /// promises rest on durable names.
    package static func allowUnsupported() { isOptional.store(true, ordering: .relaxed) }

    /// Returns like fsync.
    static func sync(_ descriptor: Int32) -> Int32 {
        let result = fsync(descriptor)
        return result < 0 && errno == EINVAL && isOptional.load(ordering: .relaxed) ? 0 : result
    }
}
