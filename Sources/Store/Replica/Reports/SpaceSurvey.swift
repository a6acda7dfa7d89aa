import Bytes
import Ledger
package import PeerWire
package import Records
import SegmentLog
import TreeFiles

/// A copy of what the log knows of its files, by which another thread sorts a directory listing
/// into parts and derives the growth. Nothing is remembered, so a restart changes neither.
package struct SpaceSurvey: Sendable {
    package struct Result: Equatable, Sendable {
        package var usage: SpaceUsage = .init()
        /// The daily growth from new entries, before a compaction removes any; 0 if unknown.
        package var bytesPerDay: UInt64 = 0
    }

    /// Growth is measured over whole segments, back to the one that was open this long ago.
    private static let periodSeconds: UInt64 = 7 * 86_400
    /// A shorter period says nothing about a day.
    private static let minimumSeconds: UInt64 = 3_600
    private static let treeBytesPerEvent: Double = 32.1
    /// An event takes 26 bytes of a short index table if it has one revision, and 17 each with two.
    private static let indexBytesPerEvent: Double = 22
    /// A row of a segment's places.
    private static let bytesPerEntry: Double = 21

    let archive: [SegmentDescriptor]
    /// The segments after the archive, and the bytes of their entries.
    let tail: [(file: String, byteCount: Int)]
    /// The time of the first entry after the archive.
    let tailStart: Timestamp?
    let lastIndex: LogIndex
    let nextSequence: Sequence
    let compresses: Bool
    let now: Timestamp

    /// `files` are allocated bytes by name.
    package func result(files: [String: UInt64], directoryBytes: UInt64) -> Result {
        var result = Result(usage: usage(of: files))
        result.usage.otherBytes &+= directoryBytes
        let (first, start): (Int, Timestamp?) = period()
        guard let start, seconds(since: start) >= Self.minimumSeconds else { return result }
        result.usage.growthSeconds = seconds(since: start)
        let days: Double = Double(result.usage.growthSeconds) / 86_400
        result.bytesPerDay = UInt64(exactly: (bytes(from: first, files) / days).rounded()) ?? .max
        return result
    }

    private func usage(of files: [String: UInt64]) -> SpaceUsage {
        var usage = SpaceUsage()
        usage.fileCount = UInt64(files.count)
        for (name, bytes) in files {
            if name == FileName.spare {
                usage.preallocatedBytes &+= bytes
            } else if FileName.segment(named: name) != nil {
                let open: Int? = name == tail.last?.file ? tail.last?.byteCount : nil
                let used: UInt64 = min(bytes, open.map { UInt64($0) } ?? bytes)
                usage.segmentBytes &+= used
                usage.preallocatedBytes &+= bytes - used
            } else if name.hasSuffix(".index") || name.hasSuffix(".places")
                || FileName.isColumns(name)
            {
                usage.indexBytes &+= bytes
            } else if FileName.isTree(name) {
                usage.treeBytes &+= bytes
            } else {
                usage.otherBytes &+= bytes
            }
        }
        return usage
    }

    /// The first archived segment of the period, and when it began. That time is unknown for the
    /// log's first segment, and a segment with expired events no longer shows what was added.
    private func period() -> (first: Int, start: Timestamp?) {
        guard !archive.isEmpty else { return (0, tailStart) }
        var first: Int = archive.count
        while first > 1, !archive[first - 1].hasExpiry,
            seconds(since: archive[first - 1].seal.timestamp) < Self.periodSeconds
        {
            first -= 1
        }
        return (first, archive[first - 1].seal.timestamp)
    }

    private func seconds(since time: Timestamp) -> UInt64 {
        UInt64(clamping: now.microseconds / 1_000_000 - time.microseconds / 1_000_000)
    }

    /// The size of the log from this archived segment on, once all of it is compressed and indexed.
    private func bytes(from first: Int, _ files: [String: UInt64]) -> Double {
        func compressedBytes(_ segment: SegmentDescriptor) -> Double? {
            files[segment.file].flatMap { $0 < segment.byteCount ? Double($0) : nil }
        }
        var ratio: Double = 1
        if compresses,
            let sample = archive.last(where: { !$0.hasExpiry && compressedBytes($0) != nil }),
            let stored = compressedBytes(sample)
        {
            ratio = stored / Double(sample.byteCount)
        }
        var sum: Double = tail.reduce(0) { $0 + Double($1.byteCount) * ratio }
        for segment in archive[first...] {
            sum += compressedBytes(segment) ?? Double(segment.byteCount) * ratio
            sum += Double(files[segment.columns] ?? 0)
        }
        let before: SegmentDescriptor? = archive[..<first].last
        let events: UInt64 = nextSequence.value - (before?.nextSequence.value ?? 0)
        let entries: UInt64 = lastIndex.value - (before?.lastIndex.value ?? 0)
        return sum + Double(events) * (Self.indexBytesPerEvent + Self.treeBytesPerEvent)
            + Double(entries) * Self.bytesPerEntry
    }
}

extension Replica {
    package func spaceSurvey(at now: Timestamp) -> SpaceSurvey {
        let tail: ArraySlice<SegmentCatalogue> = log.catalogue.tail
        return SpaceSurvey(
            archive: log.catalogue.archive.segments,
            tail: tail.map { (FileName.segment($0.firstIndex), $0.end) },
            tailStart: tail.first.flatMap { log.catalogue.place(of: $0.firstIndex) }?.header
                .timestamp,
            lastIndex: log.catalogue.lastIndex, nextSequence: log.catalogue.nextSequence,
            compresses: log.settings.uncompressedSegments != nil, now: now)
    }

    /// nil if the directory could not be read.
    package mutating func surveyed(_ result: SpaceSurvey.Result?) { log.disks.space = result }
}
