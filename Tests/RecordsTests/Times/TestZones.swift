import Bytes

@testable import Records
@testable import Times

extension TimeZones {
    /// Some that differ in what they do with their clocks.
    static func forTests() throws -> TimeZones {
        TimeZones([
            "Europe/Vienna": try .file("zone-vienna"),
            "America/Denver": try .file("zone-denver"),
            "Asia/Kolkata": try .yearly("IST-5:30"),
            // Half an hour, in the south.
            "Australia/Lord_Howe": try .yearly("<+1030>-10:30<+11>-11,M10.1.0,M4.1.0"),
        ])
    }
}

extension ZoneRules {
    /// Reads the rules in the golden file of this name.
    static func file(_ name: String) throws -> ZoneRules { try read(try Golden.bytes(name)) }

    static func read(_ file: [UInt8]) throws(ByteDefect) -> ZoneRules {
        try ZoneFile.rules(file.span)
    }

    /// Builds rules from a TZ string alone.
    static func yearly(_ text: String) throws(ByteDefect) -> ZoneRules {
        let bytes = Array(text.utf8)
        let yearly = try YearlyChanges(bytes.span, 0..<bytes.count)
        return ZoneRules(firstOffset: yearly.offset, changes: [], yearly: yearly)
    }
}

extension TimeReading {
    /// A time reader with the conventions of an application.
    static func of(
        _ zone: String, _ order: TimeConventions.DateOrder = .monthFirst
    ) throws -> TimeReading {
        var conventions = TimeConventions()
        (conventions.timeZone, conventions.dateOrder) = (zone, order)
        return TimeReading(conventions, zones: try .forTests())
    }

    func moment(_ text: String) throws(TimeDefect) -> Timestamp {
        try moment(try WrittenTime(text))
    }
}

extension WrittenTime {
    init(_ text: String) throws(TimeDefect) {
        let bytes = Array(text.utf8)
        try self.init(bytes.span, 0..<bytes.count)
    }
}
