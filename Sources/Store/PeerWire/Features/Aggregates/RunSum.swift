import Bytes
package import Records

/// The facts that an aggregate needs to know of an event's newest revision, apart from its values.
///
/// It holds plain numbers, because other modules can inline only code without the types of `Records`.
@usableFromInline
package struct CountedRun: Equatable, Sendable {
    /// The duration of a run without a stop_time.
    package static let running: UInt64 = .max

    @usableFromInline package let sequenceNumber: UInt64
    /// In microseconds.
    @usableFromInline package let start: Int64
    /// In microseconds, or `running`.
    @usableFromInline package var duration: UInt64
    @usableFromInline package var isFailed: Bool

    package var sequence: Sequence { Sequence(sequenceNumber) }
    /// May be `absent`: then the run is in no bucket.
    package var startedAt: Timestamp { Timestamp(microseconds: start) }

    package init(sequence: Sequence, startedAt: Timestamp, duration: UInt64, isFailed: Bool) {
        self.init(
            sequenceNumber: sequence.value, start: startedAt.microseconds, duration: duration,
            isFailed: isFailed)
    }

    @inlinable
    package init(sequenceNumber: UInt64, start: Int64, duration: UInt64, isFailed: Bool) {
        self.sequenceNumber = sequenceNumber
        self.start = start
        self.duration = duration
        self.isFailed = isFailed
    }

    /// Orders runs by their starts, and then by their sequences.
    @inlinable
    package func precedes(_ other: CountedRun) -> Bool {
        start == other.start ? sequenceNumber < other.sequenceNumber : start < other.start
    }

    /// 0 for a run that stopped before it started, or whose times could not be read.
    package static func duration(of record: RecordView) -> UInt64 {
        guard record.stopTime != nil else { return running }
        // Times that nobody could read are absent, and far from all others.
        let (length, isUnknown): (Int64, Bool) = record.stoppedAt.microseconds
            .subtractingReportingOverflow(record.startedAt.microseconds)
        return isUnknown ? 0 : UInt64(max(length, 0))
    }
}

/// The figures of a group of runs, in 64 bytes. The order in which runs and sums are added does not matter.
package struct RunSum: Equatable, Sendable {
    /// The total duration of the finished runs.
    package internal(set) var microseconds: UInt128 = 0
    package internal(set) var longest: UInt64 = 0
    /// The lowest sequence among the longest runs.
    package internal(set) var longestAt: Sequence = .init(.max)
    private var earliest: Int64 = .max
    private var latest: Int64 = .min
    package internal(set) var count: UInt32 = 0
    /// Runs with a stop_time.
    package internal(set) var finished: UInt32 = 0
    package internal(set) var failed: UInt32 = 0
    /// Where `DurationHistograms` has the durations of the finished runs.
    var histogram: DurationHistograms.Handle = 0

    package init() {}

    package var running: UInt32 { count - finished }

    /// The first and the last start; nil if no run has one.
    package var starts: ClosedRange<Timestamp>? {
        guard earliest <= latest else { return nil }
        return Timestamp(microseconds: earliest)...Timestamp(microseconds: latest)
    }

    /// Leaves the histogram to the caller.
    @inline(__always)
    mutating func add(_ run: CountedRun) {
        count &+= 1
        failed &+= run.isFailed ? 1 : 0
        let start: Int64 = run.start
        earliest = min(earliest, start == .min ? .max : start)
        latest = max(latest, start)
        guard run.duration != CountedRun.running else { return }
        finished &+= 1
        microseconds &+= UInt128(run.duration)
        if run.duration >= longest { offer(longest: run.duration, at: run.sequence) }
    }

    /// Leaves the histogram to the caller.
    mutating func add(_ other: RunSum) {
        count &+= other.count
        finished &+= other.finished
        failed &+= other.failed
        microseconds &+= other.microseconds
        earliest = min(earliest, other.earliest)
        latest = max(latest, other.latest)
        if other.finished > 0 { offer(longest: other.longest, at: other.longestAt) }
    }

    @inline(__always)
    private mutating func offer(longest duration: UInt64, at sequence: Sequence) {
        guard duration >= longest, duration > longest || sequence.value < longestAt.value else {
            return
        }
        (longest, longestAt) = (duration, sequence)
    }

    // MARK: On the wire

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let offset: Int = try cursor.take(60).lowerBound
        count = bytes.littleEndian(at: offset)
        finished = bytes.littleEndian(at: offset + 4)
        failed = bytes.littleEndian(at: offset + 8)
        microseconds =
            UInt128(
                bytes.littleEndian(UInt64.self, at: offset + 12))
            | UInt128(bytes.littleEndian(UInt64.self, at: offset + 20)) << 64
        longest = bytes.littleEndian(at: offset + 28)
        longestAt = Sequence(bytes.littleEndian(at: offset + 36))
        earliest = bytes.littleEndian(at: offset + 44)
        latest = bytes.littleEndian(at: offset + 52)
        guard finished <= count, failed <= count else { throw ByteDefect(offset: offset) }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: count)
        bytes.append(littleEndian: finished)
        bytes.append(littleEndian: failed)
        bytes.append(littleEndian: microseconds)
        bytes.append(littleEndian: longest)
        bytes.append(littleEndian: longestAt.value)
        bytes.append(littleEndian: earliest)
        bytes.append(littleEndian: latest)
    }
}
