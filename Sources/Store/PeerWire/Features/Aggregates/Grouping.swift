import Bytes
package import Records
package import Times

/// The keys that an `Aggregate` groups runs by: the options of a slice in the form `aggregate`.
package struct Grouping: Equatable, Sendable {
    /// Each one groups all runs by itself. None occurs twice, and `uniqueID` is not among them.
    package var attributes: [AttributeValue.Attribute] = []
    /// Groups runs by their start.
    package var buckets: TimeBuckets?
    /// Each value has buckets of its own, called cells.
    package var hasCells: Bool = false
    /// Whether durations are put into histograms.
    package var hasPercentiles: Bool = true

    /// In the byte of the depth.
    private static let noPercentilesBit: UInt8 = 0x80

    package init() {}

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        for _ in 0..<(try cursor.integer(bytes, as: UInt8.self)) {
            guard let attribute = AttributeValue.Attribute(rawValue: try cursor.integer(bytes)),
                attribute != .uniqueID, !attributes.contains(attribute)
            else { throw ByteDefect(offset: cursor.offset - 1) }
            attributes.append(attribute)
        }
        let code = try cursor.integer(bytes, as: UInt8.self)
        hasPercentiles = code & Self.noPercentilesBit == 0
        let depth = code & ~Self.noPercentilesBit
        guard depth <= 2 else { throw ByteDefect(offset: cursor.offset - 1) }
        if depth > 0 { buckets = try TimeBuckets(&cursor, bytes) }
        hasCells = depth == 2
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(UInt8(attributes.count))
        bytes += attributes.map(\.rawValue)
        let depth: UInt8 = buckets == nil ? 0 : hasCells ? 2 : 1
        bytes.append(depth | (hasPercentiles ? 0 : Self.noPercentilesBit))
        buckets?.append(to: &bytes)
    }
}
