package import Bytes
package import Records

/// The runs of one script on one host, in a slice of the form `runs`.
package struct RunSeries: Equatable, Sendable {
    /// On the wire: the length of the name, the earlier runs and the number of listed ones.
    static let headBytes: Int = 20
    /// On the wire: twice the sequence, plus 1 if the run failed; the start; the duration.
    static let runBytes: Int = 24

    /// Names it in `RunSelection.periods`.
    package let key: RevisionKey
    package let script: ScriptKey
    package let hostName: [UInt8]
    /// The runs that started before the selected period, and the last start among them.
    package let earlierCount: UInt32
    package let lastEarlierStart: Timestamp
    /// In the order of the reading.
    package let runs: [CountedRun]

    /// Reads the rows of a slice. `seed` is that of its `RunSelection`.
    package static func list(_ bytes: Span<UInt8>, seed: UInt64) throws(ByteDefect) -> [RunSeries] {
        let seed = RevisionKey.Seed(seed)
        var cursor = ByteCursor(0..<bytes.count)
        var list: [RunSeries] = []
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            list.append(try RunSeries(&cursor, bytes, seed: seed))
        }
        try cursor.finish()
        return list
    }

    private init(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>, seed: RevisionKey.Seed
    ) throws(ByteDefect) {
        let name: Range<Int> = try cursor.counted(bytes)
        key = RevisionKey(bytes, name, seed: seed)
        var values = ByteCursor(name)
        let application: [UInt8] = bytes.copy(try values.counted(bytes))
        let fileName: [UInt8] = bytes.copy(try values.counted(bytes))
        let scriptName: [UInt8] = bytes.copy(try values.counted(bytes))
        script = ScriptKey(application: application, fileName: fileName, scriptName: scriptName)
        hostName = bytes.copy(try values.counted(bytes))
        try values.finish()
        earlierCount = try cursor.integer(bytes)
        lastEarlierStart = Timestamp(microseconds: try cursor.integer(bytes))
        let count = Int(try cursor.integer(bytes, as: UInt32.self))
        runs = try Self.decodeRuns(try cursor.take(count * Self.runBytes), bytes)
    }

    private static func decodeRuns(
        _ range: Range<Int>, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> [CountedRun] {
        let greatest: UInt64 = Sequence.greatest.value
        var runs: [CountedRun] = []
        runs.reserveCapacity(range.count / runBytes)
        for offset in stride(from: range.lowerBound, to: range.upperBound, by: runBytes) {
            let marked: UInt64 = bytes.littleEndian(at: offset)
            let duration: UInt64 = bytes.littleEndian(at: offset + 16)
            guard marked >> 1 <= greatest, duration <= Int64.max || duration == .max else {
                throw ByteDefect(offset: offset)
            }
            runs.append(
                CountedRun(
                    sequenceNumber: marked >> 1, start: bytes.littleEndian(at: offset + 8),
                    duration: duration, isFailed: marked & 1 != 0))
        }
        return runs
    }
}
