import Records
import Times

/// Reads cells as times, while the order of their dates is unknown.
enum CellTime {
    /// nil unless it is a valid time in some order of its date.
    static func time(_ text: String) -> WrittenTime? {
        let bytes: [UInt8] = numeric(text)
        guard let time = try? WrittenTime(bytes.span, 0..<bytes.count) else {
            return nil
        }
        // `22.0.4` is a version.
        return readings.contains { (try? $0.moment(time)) != nil } ? time : nil
    }

    /// Whether it is a time only if its column is named like one: ids and amounts look the same.
    static func isNumber(_ text: String) -> Bool {
        text.utf8.allSatisfy { (0x30...0x39).contains($0) || $0 == 0x2E }
            && !ForeignTime.isNative(text)
    }

    private static func numeric(_ text: String) -> [UInt8] {
        guard text.utf8.prefix(Limits.timeBytes).count(where: { (0x30...0x39).contains($0) }) >= 3
        else { return [] }
        let native = ForeignTime.native(text)
        // A zone that is not known is refused later, by its name.
        return Array(native.utf8.dropLast(unknownZone(of: native)?.utf8.count ?? 0))
    }

    /// The name of a zone that `ForeignTime.native` has left at the end of a time.
    static func unknownZone(of native: String) -> Substring? {
        let zone = native.split(separator: " ").dropFirst(2).last ?? ""
        let hasZone =
            (2...5).contains(zone.count) && zone.allSatisfy(\.isUppercase)
            || zone.contains("/") && zone.first?.isUppercase == true
        return hasZone && !ForeignTime.isNative(native) ? zone : nil
    }

    static func isOvernight(_ start: String, _ stop: String) -> Bool {
        OvernightStop.moved(start: numeric(start), stop: numeric(stop), order: .monthFirst) != nil
    }

    static func isOrdered(_ start: String, _ stop: String) -> Bool {
        guard let first: WrittenTime = time(start), let last: WrittenTime = time(stop) else {
            return false
        }
        guard let begin: Timestamp = try? readings[0].moment(first, beside: last),
            let end: Timestamp = try? readings[0].moment(last, beside: first)
        else { return false }
        return begin <= end
    }

    /// The first text whose day depends on the order of day and month; nil if another one shows that order.
    static func ambiguous(among texts: [String]) -> String? {
        let open = texts.filter { time($0)?.date.isYearFirst == false }
        func moments(_ text: String) -> [Timestamp?] {
            readings.prefix(2).map { reading in time(text).flatMap { try? reading.moment($0) } }
        }
        let isShown = open.compactMap(time).contains { time in
            readings.prefix(2).contains { $0.isContradicted(by: time) }
        }
        return isShown ? nil : open.first { moments($0)[0] != moments($0)[1] }
    }

    /// Since 1970, as if a time without an offset were in UTC.
    static func seconds(_ text: String) -> Double? {
        guard let time = time(text) else { return nil }
        return readings.lazy.compactMap { try? $0.moment(time) }.first.map {
            Double($0.microseconds) / 1e6
        }
    }

    private static let readings: [TimeReading] = TimeConventions.DateOrder.allCases.map { order in
        var conventions = TimeConventions()
        conventions.dateOrder = order
        return TimeReading(conventions)
    }
}
