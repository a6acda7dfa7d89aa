package import Bytes

/// A file of the tz database: TZif of version 2 or later (RFC 9636).
package enum ZoneFile {
    /// Beyond it a file is none; the largest ones have 4 KiB.
    package static let byteLimit = 65_536

    /// Whether the file says of itself that it is one.
    package static func isOne(_ bytes: Span<UInt8>) -> Bool {
        bytes.count >= 4 && bytes.equals("TZif".utf8Span.span, in: 0..<4)
    }

    package static func rules(_ bytes: Span<UInt8>) throws(ByteDefect) -> ZoneRules {
        // The first block is for readers of version 1, which know 32 bits of a time.
        let old = try Header(bytes, at: 0)
        let header = try Header(bytes, at: old.end(timeBytes: 4))
        let end = header.end(timeBytes: 8)
        guard header.leapSeconds == 0, header.types > 0, end < bytes.count else {
            throw ByteDefect(offset: header.start)
        }
        let types = header.start + header.times * 9
        let changes = try changes(bytes, header, types)
        return ZoneRules(
            firstOffset: Int(try offset(bytes, at: types)), changes: changes,
            yearly: try footer(bytes, from: end))
    }

    /// The zone of a rule such as `CET-1CEST,M3.5.0,M10.5.0/3`, as a file's footer or `TZ` has it.
    package static func rules(ofRule bytes: Span<UInt8>) throws(ByteDefect) -> ZoneRules {
        let yearly = try YearlyChanges(bytes, 0..<bytes.count)
        return ZoneRules(firstOffset: yearly.offset, changes: [], yearly: yearly)
    }

    private static func changes(
        _ bytes: Span<UInt8>, _ header: Header, _ types: Int
    ) throws(ByteDefect) -> [ZoneRules.Change] {
        var changes: [ZoneRules.Change] = []
        changes.reserveCapacity(header.times)
        var last = Int.min
        for place in 0..<header.times {
            let start = Int(bytes.bigEndian(Int64.self, at: header.start + place * 8))
            let type = Int(bytes[header.start + header.times * 8 + place])
            guard start > last, type < header.types else {
                throw ByteDefect(offset: header.start + place * 8)
            }
            last = start
            changes.append(
                ZoneRules.Change(start: start, offset: try offset(bytes, at: types + type * 6)))
        }
        return changes
    }

    /// The offset of the kind of local time at `place`.
    private static func offset(
        _ bytes: Span<UInt8>, at place: Int
    ) throws(ByteDefect) -> Int32 {
        let offset = bytes.bigEndian(Int32.self, at: place)
        guard abs(Int(offset)) < ZoneRules.greatestOffset else { throw ByteDefect(offset: place) }
        return offset
    }

    /// The rule between two line feeds; nil when nothing stands there.
    private static func footer(
        _ bytes: Span<UInt8>, from start: Int
    ) throws(ByteDefect) -> YearlyChanges? {
        guard bytes[start] == 0x0A else { throw ByteDefect(offset: start) }
        var end = start + 1
        while end < bytes.count, bytes[end] != 0x0A { end += 1 }
        guard end < bytes.count else { throw ByteDefect(offset: end) }
        return end == start + 1 ? nil : try YearlyChanges(bytes, (start + 1)..<end)
    }

    /// The header of a TZif data block, with the count of each kind of item.
    private struct Header {
        static let byteCount = 44

        /// The byte offset of the block's data.
        let start: Int
        let flags: Int
        let leapSeconds: Int
        let times: Int
        let types: Int
        let nameBytes: Int

        /// Everything that it counts is in `bytes`.
        init(_ bytes: Span<UInt8>, at place: Int) throws(ByteDefect) {
            guard place + Self.byteCount <= bytes.count,
                ZoneFile.isOne(bytes.extracting(place..<bytes.count)),
                bytes[place + 4] >= UInt8(ascii: "2")
            else { throw ByteDefect(offset: place) }
            start = place + Self.byteCount
            flags = Self.count(bytes, place + 20) + Self.count(bytes, place + 24)
            leapSeconds = Self.count(bytes, place + 28)
            times = Self.count(bytes, place + 32)
            types = Self.count(bytes, place + 36)
            nameBytes = Self.count(bytes, place + 40)
            guard end(timeBytes: 4) <= bytes.count else { throw ByteDefect(offset: place) }
        }

        private static func count(_ bytes: Span<UInt8>, _ place: Int) -> Int {
            Int(bytes.bigEndian(UInt32.self, at: place))
        }

        /// The end of its data, in which a time has so many bytes.
        func end(timeBytes: Int) -> Int {
            start + times * (timeBytes + 1) + types * 6 + nameBytes
                + leapSeconds * (timeBytes + 4) + flags
        }
    }
}

extension Span<UInt8> {
    fileprivate func bigEndian<Integer: FixedWidthInteger & BitwiseCopyable>(
        _ type: Integer.Type, at place: Int
    ) -> Integer {
        littleEndian(type, at: place).byteSwapped
    }
}
