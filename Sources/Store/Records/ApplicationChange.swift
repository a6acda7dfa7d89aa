package import Bytes

/// An update of an application's settings; nil members are left unchanged.
package struct ApplicationChange: Equatable, Sendable {
    package let slug: String
    package var name: String?
    package var dateOrder: TimeConventions.DateOrder?
    package var timeZone: String?

    package init(slug: String) { self.slug = slug }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        slug = try cursor.text(bytes)
        name = try cursor.flag(bytes) ? try cursor.text(bytes) : nil
        dateOrder = try cursor.flag(bytes) ? try .init(&cursor, bytes) : nil
        timeZone = try cursor.flag(bytes) ? try cursor.timeZone(bytes) : nil
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(counted: slug)
        bytes.append(name == nil ? 0 : 1)
        if let name { bytes.append(counted: name) }
        bytes.append(dateOrder == nil ? 0 : 1)
        if let dateOrder { bytes.append(dateOrder.rawValue) }
        bytes.append(timeZone == nil ? 0 : 1)
        if let timeZone { bytes.append(counted: timeZone) }
    }
}

extension TimeConventions {
    /// Stored in place of an order that nobody has chosen.
    private static let noDateOrder: UInt8 = 3

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        self.init()
        let order: UInt8 = try cursor.integer(bytes)
        guard order <= Self.noDateOrder else { throw ByteDefect(offset: cursor.offset - 1) }
        dateOrder = DateOrder(rawValue: order)
        timeZone = try cursor.timeZone(bytes)
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(dateOrder?.rawValue ?? Self.noDateOrder)
        bytes.append(counted: timeZone)
    }

    /// Whether the text can be the name of a zone. Only gateways look whether there is such a zone:
    /// every replica has to judge alike, and their machines may know different ones.
    package static func canBeZone(_ name: String) -> Bool {
        name.utf8.count <= Limits.timeZoneBytes && name.first?.isLetter ?? false
            && name.utf8.allSatisfy { byte in
                switch byte {
                case 0x30...0x39, 0x41...0x5A, 0x61...0x7A: true
                default: "+-/_".utf8.contains(byte)
                }
            }
    }
}

extension TimeConventions.DateOrder {
    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        guard let order = Self(rawValue: try cursor.integer(bytes)) else {
            throw ByteDefect(offset: cursor.offset - 1)
        }
        self = order
    }
}

extension ByteCursor {
    mutating func timeZone(_ bytes: Span<UInt8>) throws(ByteDefect) -> String {
        let place = offset
        let name = try text(bytes)
        guard TimeConventions.canBeZone(name) else { throw ByteDefect(offset: place) }
        return name
    }
}
