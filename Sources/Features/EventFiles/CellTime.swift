package import Records
package import Times

/// Reads cells as times, while the order of their dates is unknown.
package enum CellTime {
    /// nil unless it is a valid time in some order of its date.
    package static func time(_ text: String) -> WrittenTime? {
        let bytes: [UInt8] = numeric(text)
        guard let time = try? WrittenTime(bytes.span, 0..<bytes.count) else {
            return nil
        }
        // `22.0.4` is a version.
        return readings.contains { (try? $0.moment(time)) != nil } ? time : nil
    }

    /// Whether it is a time only if its column is named like one: ids and amounts look the same.
    package static func isNumber(_ text: String) -> Bool {
        text.utf8.allSatisfy { (0x30...0x39).contains($0) || $0 == 0x2E }
            && !ForeignTime.isNative(text)
    }

    package static func numeric(_ text: String) -> [UInt8] {
        guard text.utf8.prefix(Limits.timeBytes).count(where: { (0x30...0x39).contains($0) }) >= 3
        else { return [] }
        let native = ForeignTime.native(text)
        // A zone that is not known is refused later, by its name.
        return Array(native.utf8.dropLast(unknownZone(of: native)?.utf8.count ?? 0))
    }

    /// The name of a zone that `ForeignTime.native` has left at the end of a time.
    package static func unknownZone(of native: String) -> Substring? {
        let zone = native.split(separator: " ").dropFirst(2).last ?? ""
        let hasZone =
            (2...5).contains(zone.count) && zone.allSatisfy(\.isUppercase)
            || zone.contains("/") && zone.first?.isUppercase == true
        return hasZone && !ForeignTime.isNative(native) ? zone : nil
    }

    package static let readings: [TimeReading] = TimeConventions.DateOrder.allCases.map { order in
        var conventions = TimeConventions()
        conventions.dateOrder = order
        return TimeReading(conventions)
    }
}
