import Bytes

/// How a run, or a page of its preview, changes the leader's directory. Negative bytes are freed.
package struct CompactionEffectView: StatusObject {
    /// Events that lose their current revision.
    package var wholeEvents: UInt64 = 0
    /// The sum of the other three.
    package var directoryBytes: Int64 = 0
    package var segmentBytes: Int64 = 0
    package var derivedBytes: Int64 = 0
    package var preallocatedBytes: Int64 = 0

    /// The change without the preallocated space, which new events fill.
    package var dataBytes: Int64 { segmentBytes &+ derivedBytes }

    package init() {}

    package mutating func code(_ coder: inout some StatusCoder) {
        coder.member("whole_events_gone", &wholeEvents)
        coder.member("directory_bytes", &directoryBytes)
        coder.member("segment_bytes", &segmentBytes)
        coder.member("derived_bytes", &derivedBytes)
        coder.member("preallocated_bytes", &preallocatedBytes)
    }

    package mutating func add(_ page: Self) {
        wholeEvents = wholeEvents.saturatingAdd(page.wholeEvents)
        directoryBytes &+= page.directoryBytes
        segmentBytes &+= page.segmentBytes
        derivedBytes &+= page.derivedBytes
        preallocatedBytes &+= page.preallocatedBytes
    }
}
