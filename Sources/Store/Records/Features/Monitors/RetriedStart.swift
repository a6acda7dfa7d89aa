/// A start ping without `rid` that its client sent twice. Both are stored, and the end closes the later.
/// That end also excuses the earlier one, for monitors and for alert rules.
package enum RetriedStart {
    /// The file name of pinged runs.
    package static let fileName: [UInt8] = Array("ping".utf8)
    /// The end of the unique_id of a run that was pinged without `rid`.
    package static let idSuffix: [UInt8] = Array("00000000".utf8)
    /// The time within which a retry comes. `curl -m 10 --retry 3` needs 37 seconds. It is part of
    /// the log's rules.
    private static let microseconds: Int = 45_000_000

    package static func hasRunID(_ uniqueID: [UInt8]) -> Bool {
        uniqueID.starts(with: fileName) && !uniqueID.suffix(idSuffix.count).elementsEqual(idSuffix)
    }

    package static func isPingWithoutRunID(_ uniqueID: [UInt8]) -> Bool {
        uniqueID.starts(with: fileName) && !hasRunID(uniqueID)
    }

    /// The starts that count as retries of one at `start`.
    package static func retries(of start: Timestamp) -> Range<Timestamp> {
        start..<start.advanced(byMicroseconds: microseconds)
    }
}
