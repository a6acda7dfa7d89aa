import PeerWire
import Records
import Times

// Invariant: it holds only keyed hashes of runs that the caller has already read. So it shows no reader
// anything, and no hash matches a history from which a run was erased or removed.

/// Remembers the histories that keep no schedule. Finding that out is the slowest case, because every
/// pattern has to be tried on several periods.
package struct PatternlessRuns: Sendable {
    /// More than one overview has jobs. Beyond it all are forgotten, which bounds the memory to 5 MiB.
    private static let limit: Int = 4 * RunSelection.periodLimit

    package struct Contents: Sendable {
        /// At most those of the tz database. A hash covers the offset of its zone here.
        var zones: [ZoneRules] = []
        var hashes: Set<Int> = []

        package init() {}
    }

    package typealias Access = @Sendable ((inout Contents) -> Void) -> Void

    private let withContents: Access

    /// `withContents` lends the contents to one thread at a time.
    package init(_ withContents: @escaping Access) { self.withContents = withContents }

    /// The result of `search`, which must depend only on these runs and the zone. It is not called if it
    /// has found nothing in them before.
    func schedule(
        of runs: ArraySlice<CountedRun>, zone: ZoneRules, search: () -> ObservedSchedule?
    ) -> ObservedSchedule? {
        var hasher = Hasher()
        for run in runs {
            hasher.combine(run.sequence.value)
            hasher.combine(run.start)
            hasher.combine(run.duration)
        }
        var (hash, isKnown): (Int, Bool) = (0, false)
        withContents { contents in
            let offset: Int = contents.zones.firstIndex(of: zone) ?? contents.zones.count
            if offset == contents.zones.count { contents.zones.append(zone) }
            hasher.combine(offset)
            hash = hasher.finalize()
            isKnown = contents.hashes.contains(hash)
        }
        guard !isKnown else { return nil }
        if let found = search() { return found }
        withContents { contents in
            if contents.hashes.count >= Self.limit { contents.hashes = [] }
            contents.hashes.insert(hash)
        }
        return nil
    }
}
