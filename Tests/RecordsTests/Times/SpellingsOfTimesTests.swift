import Testing

@testable import Records
@testable import Times

/// Spellings of times in applications with settings, and the moments that they name.
@Suite struct SpellingsOfTimesTests {
    static let vienna = [
        ("2026-11-02 08:15:30", "2026-11-02T07:15:30"),
        ("2026-11-02T08:15:30", "2026-11-02T07:15:30"),
        ("2026-07-02 08:15:30", "2026-07-02T06:15:30"),
        ("2026-11-02 08:15", "2026-11-02T07:15:00"),
        ("2026-11-02T08:15", "2026-11-02T07:15:00"),
        ("2026-11-02", "2026-11-01T23:00:00"),
        ("2026-11-2 8:15", "2026-11-02T07:15:00"),
        ("2026/11/02 08:15:30", "2026-11-02T07:15:30"),
        ("2026/11/2", "2026-11-01T23:00:00"),
        ("2026.11.02 08:15:30", "2026-11-02T07:15:30"),
        ("02.11.2026 08:15:30", "2026-11-02T07:15:30"),
        ("2.11.2026 8:15:30", "2026-11-02T07:15:30"),
        ("2.11.2026, 8:15:30", "2026-11-02T07:15:30"),
        ("02.11.26 08:15", "2026-11-02T07:15:00"),
        ("02.11.2026", "2026-11-01T23:00:00"),
        ("02/11/2026 08:15:30", "2026-11-02T07:15:30"),
        ("02-11-2026 08.15.30", "2026-11-02T07:15:30"),
        ("2/11/26 08:15", "2026-11-02T07:15:00"),
        ("02/11/2026, 08:15:30,5", "2026-11-02T07:15:30.5"),
        ("02.11.2026 08:15:30.123456789", "2026-11-02T07:15:30.123456"),
        ("11/13/2026 08:15", "2026-11-13T07:15:00"),
        ("02/11/2026 8:15:30 p. m.", "2026-11-02T19:15:30"),
        ("02.11.2026 08:15:30 +01:00", "2026-11-02T07:15:30"),
        ("2026-11-02T09:15:30+0100", "2026-11-02T08:15:30"),
        ("2026-11-02T09:15:30+01", "2026-11-02T08:15:30"),
        ("2026-11-02 09:15:30 +0100", "2026-11-02T08:15:30"),
        ("2026-11-02 08:15:30 UTC", "2026-11-02T08:15:30"),
        ("2026-11-02 08:15:30 GMT", "2026-11-02T08:15:30"),
        ("2026-11-02 08:15:30 GMT+0100", "2026-11-02T07:15:30"),
        ("2026-11-02 08:15Z", "2026-11-02T08:15:00"),
        // The clocks go back at 3, and forward at 2.
        ("2026-10-25 01:59:59", "2026-10-24T23:59:59"),
        ("2026-10-25 02:00:00", "2026-10-25T00:00:00"),
        ("2026-10-25 02:59:59", "2026-10-25T00:59:59"),
        ("2026-10-25 03:00:00", "2026-10-25T02:00:00"),
        ("2026-03-29 01:59:59", "2026-03-29T00:59:59"),
        ("2026-03-29 02:00:00", "2026-03-29T01:00:00"),
        ("2026-03-29 02:59:59.5", "2026-03-29T01:00:00"),
        ("2026-03-29 03:00:00", "2026-03-29T01:00:00"),
        // Beyond the file's last change, and before its first ones.
        ("2050-07-01 12:00", "2050-07-01T10:00:00"),
        ("2050-12-01 12:00", "2050-12-01T11:00:00"),
        ("1850-01-01 12:00", "1850-01-01T10:54:39"),
    ]

    static let denver = [
        ("11/2/2026 8:15:30 PM", "2026-11-03T03:15:30"),
        ("11/02/2026 08:15:30 AM", "2026-11-02T15:15:30"),
        ("11/2/2026 8:15 pm", "2026-11-03T03:15:00"),
        ("11/2/2026 8:15:30 p.m.", "2026-11-03T03:15:30"),
        ("11/2/2026 8:15:30PM", "2026-11-03T03:15:30"),
        ("11/2/2026 8:15:30\u{A0}PM", "2026-11-03T03:15:30"),
        ("11/2/2026 8:15:30\u{202F}PM", "2026-11-03T03:15:30"),
        ("11/2/2026, 8:15:30\u{202F}a.m.", "2026-11-02T15:15:30"),
        ("2026-11-02 8:15:30 PM", "2026-11-03T03:15:30"),
        ("02.11.2026 8:15:30 PM", "2026-11-03T03:15:30"),
        ("11/2/26 8:15 PM", "2026-11-03T03:15:00"),
        ("11-02-2026 20:15", "2026-11-03T03:15:00"),
        ("13/11/2026 20:15", "2026-11-14T03:15:00"),
        (" 11/2/2026 20:15:30 \r\n", "2026-11-03T03:15:30"),
        ("\t11/2/2026\u{A0}20:15:30", "2026-11-03T03:15:30"),
        ("7/4/2026 12:00 AM", "2026-07-04T06:00:00"),
        ("7/4/2026 12:00 PM", "2026-07-04T18:00:00"),
        ("11/2/2026 8:15:30 PM -0700", "2026-11-03T03:15:30"),
        ("11/1/2026 1:30 AM", "2026-11-01T07:30:00"),
        ("3/8/2026 2:30 AM", "2026-03-08T09:00:00"),
        ("7/1/2050 12:00 PM", "2050-07-01T18:00:00"),
    ]

    static let elsewhere = [
        ("Asia/Kolkata", "02/11/26 08:15", "2026-11-02T02:45:00"),
        ("Asia/Kolkata", "2026-11-02T08:15:30+05:30", "2026-11-02T02:45:30"),
        ("UTC", "2/11/2026 8:15", "2026-11-02T08:15:00"),
        ("Australia/Lord_Howe", "2026-04-05 01:45", "2026-04-04T14:45:00"),
        ("Australia/Lord_Howe", "2026-10-04 02:15", "2026-10-03T15:30:00"),
        ("Australia/Lord_Howe", "2026-01-01", "2025-12-31T13:00:00"),
    ]

    static let yearFirst = [
        ("26/11/02 08:15", "2026-11-02T08:15:00"),
        ("26-11-2", "2026-11-02T00:00:00"),
        ("69/11/02", "1969-11-02T00:00:00"),
        ("11/02/2026 08:15", "2026-11-02T08:15:00"),
        ("13/11/2026 08:15", "2026-11-13T08:15:00"),
        ("02.11.2026 08:15", "2026-11-02T08:15:00"),
    ]

    private func check(_ reading: TimeReading, _ text: String, _ utc: String) throws {
        let expected = try TimeReading().moment(utc)
        #expect(try reading.moment(text) == expected, "\(text)")
    }

    @Test(arguments: vienna) func `Vienna, the day first`(text: String, utc: String) throws {
        try check(try .of("Europe/Vienna", .dayFirst), text, utc)
    }

    @Test(arguments: denver) func `Denver, the month first`(text: String, utc: String) throws {
        try check(try .of("America/Denver"), text, utc)
    }

    @Test(arguments: elsewhere)
    func `other zones, the day first`(zone: String, text: String, utc: String) throws {
        try check(try .of(zone, .dayFirst), text, utc)
    }

    @Test(arguments: yearFirst) func `the year first`(text: String, utc: String) throws {
        try check(try .of("UTC", .yearFirst), text, utc)
    }

    // MARK: Start and stop

    /// Zone, order, start and stop as sent, and both in UTC.
    static let pairs: [(String, TimeConventions.DateOrder, String, String, String, String)] = [
        (
            "UTC", .monthFirst, "12/11/2026 23:59", "13/11/2026 00:01", "2026-11-12T23:59",
            "2026-11-13T00:01"
        ),
        (
            "UTC", .monthFirst, "31/10/2026 23:59", "01/11/2026 00:01", "2026-10-31T23:59",
            "2026-11-01T00:01"
        ),
        (
            "UTC", .dayFirst, "11/12/2026 23:59", "11/13/2026 00:01", "2026-11-12T23:59",
            "2026-11-13T00:01"
        ),
        (
            "UTC", .dayFirst, "05/11/2026 23:59:50", "06/11/2026 00:00:05", "2026-11-05T23:59:50",
            "2026-11-06T00:00:05"
        ),
        (
            "UTC", .monthFirst, "2026-11-12", "12/11/2026", "2026-11-12", "2026-12-11"
        ),
        // The hour that comes twice: the stop is in its second turn.
        (
            "Europe/Vienna", .monthFirst, "2026-10-25 02:59:30", "2026-10-25 02:00:10",
            "2026-10-25T00:59:30", "2026-10-25T01:00:10"
        ),
        (
            "Europe/Vienna", .monthFirst, "2026-10-25T02:30:00+01:00", "2026-10-25 02:40:00",
            "2026-10-25T01:30:00", "2026-10-25T01:40:00"
        ),
        (
            "Europe/Vienna", .monthFirst, "2026-10-25 02:10", "2026-10-25 02:40",
            "2026-10-25T00:10", "2026-10-25T00:40"
        ),
        // The hour that is skipped: its times are one moment.
        (
            "Europe/Vienna", .monthFirst, "2026-03-29 02:30", "2026-03-29 02:10",
            "2026-03-29T01:00", "2026-03-29T01:00"
        ),
        (
            "Europe/Vienna", .monthFirst, "2026-03-29 02:59:59.9", "2026-03-29 03:00:00",
            "2026-03-29T01:00", "2026-03-29T01:00"
        ),
    ]

    @Test(arguments: pairs.indices)
    func `start and stop are read together`(place: Int) throws {
        let (zone, order, startText, stopText, startUTC, stopUTC) = Self.pairs[place]
        let reading = try TimeReading.of(zone, order)
        let (start, stop) = (try WrittenTime(startText), try WrittenTime(stopText))
        let started = try reading.moment(start, beside: stop)
        #expect(try started == TimeReading().moment(startUTC), "\(startText)")
        let stopped = try reading.moment(stop, beside: start, notBefore: started)
        #expect(try stopped == TimeReading().moment(stopUTC), "\(stopText)")
    }

    @Test(arguments: [
        ("13/11/2026", TimeConventions.DateOrder.monthFirst, true),
        ("11/13/2026", .dayFirst, true), ("13/11/26", .monthFirst, true),
        ("12/11/2026", .monthFirst, false), ("13/11/2026", .dayFirst, false),
        ("13.11.2026", .monthFirst, false), ("2026-11-13", .dayFirst, false),
        ("13/11/2026", .yearFirst, false), ("26-11-02", .monthFirst, false),
    ])
    func `a date may contradict the order of its application`(
        text: String, order: TimeConventions.DateOrder, contradicts: Bool
    ) throws {
        let reading = try TimeReading.of("UTC", order)
        #expect(reading.isContradicted(by: try WrittenTime(text)) == contradicts)
    }

    // MARK: Refusals

    @Test(arguments: [
        ("11/02/2026 08:15.30", "colon, as in 08:15:30"), ("2026-13-01", "no month 13"),
        ("13/13/2026", "no month 13"), ("26-11-02", "no month 26"),
        ("2026-02-30", "days 1 to 28"), ("2026-11-02 25:00", "no hour 25"),
        ("2026-11-02 08:60", "no minute 60"), ("2026-11-02 08:15:60", "no second 60"),
        ("2026-11-02 13:00 PM", "from 1 to 12"), ("1795489885", "a number alone"),
        ("1795489885.25", "a number alone"), ("20261102", "a number alone"),
        ("yesterday", "does not begin with a date"), ("11/2/6", "no year 6"),
        ("2026-11-02 08:15 CET", "an offset from UTC"), ("2026-11-02 08:15+1:5", "as in +01:00"),
        ("2026-11-02 8", "no time of day"), ("2026-11-02 08:15:30.", "1 to 9 digits"),
        ("0001-01-01 00:00+01:00", "not in the years"),
        (String(repeating: " ", count: 60) + "2026-11-02", "64 bytes at most"),
    ])
    func `a refusal names what was sent and what would be right`(
        text: String, reason: String
    ) throws {
        do throws(TimeDefect) {
            let time = try TimeReading().moment(text)
            Issue.record("\(text) is read as \(RFC3339.text(time))")
        } catch {
            let detail = error.detail(of: Array(text.utf8))
            #expect(
                detail.hasPrefix("\"\(text.prefix(40))") && detail.contains(reason), "\(detail)")
        }
    }

    @Test func `a refusal shows what cannot be seen, and no more than a part of much`() {
        let text = "\u{200B}\u{202E}\u{7}" + String(repeating: "x", count: 5_000)
        let detail = TimeDefect.noDate.detail(of: Array(text.utf8))
        #expect(detail.hasPrefix("\"\\u{200b}\\u{202e}\\u{7}xxx"))
        #expect(detail.utf8.count < 250)
    }

    @Test func `without the application's zone a time needs its offset`() throws {
        let reading = try TimeReading.of("Europe/Nowhere")
        #expect(throws: TimeDefect.unknownZone) { try reading.moment("2026-11-02 08:15") }
        #expect(
            try reading.moment("2026-11-02 08:15+01:00")
                == TimeReading().moment("2026-11-02T07:15"))
    }
}
