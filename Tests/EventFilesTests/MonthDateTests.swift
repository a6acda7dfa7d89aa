import Bytes
import Sampling
import Testing

@testable import EventFiles
@testable import Times

struct MonthDateTests {
    /// Long and short names of each language, from January on.
    private static let languages: [String] = [
        "January February March April May June July August September October November December",
        "Jan Feb Mar Apr May Jun Jul Aug Sept Oct Nov Dec",
        "Januar Februar März April Mai Juni Juli August September Oktober November Dezember",
        "Jän. Feb. Mrz Apr. Mai Jun Jul Aug. Sep. Okt. Nov. Dez.",
        "janvier février mars avril mai juin juillet août septembre octobre novembre décembre",
        "janv. févr. mars avr. mai juin juil. aou\u{302}t sept. oct. nov. de\u{301}c.",
        "enero febrero marzo abril mayo junio julio agosto septiembre octubre noviembre diciembre",
        "ene feb mar abr may jun jul ago sept oct nov dic",
        "gennaio febbraio marzo aprile maggio giugno luglio agosto settembre ottobre novembre dicembre",
        "gen feb mar apr mag giu lug ago set ott nov dic",
        "januari februari maart april mei juni juli augustus september oktober november december",
        "jan feb mrt apr mei jun jul aug sep okt nov dec",
        "janeiro fevereiro março abril maio junho julho agosto setembro outubro novembro dezembro",
        "jan. fev. mar. abr. mai. jun. jul. ago. set. out. nov. dez.",
        "januari februari mars april maj juni juli augusti september oktober november december",
        "jan. feb. mars apr. maj juni juli aug. sep. okt. nov. dec.",
    ]

    @Test(arguments: [
        ("November 24, 2026 3:11 PM", "3:11 PM"), ("24-Nov-26", ""),
        ("Tuesday, November 24th, 2026 at 3:11:05\u{202F}PM", "3:11:05\u{202F}PM"),
        ("Tue, 24 Nov 2026 15:11:00 +0100", "15:11:00 +0100"),
        ("24/Nov/2026:15:11:00 -0500", "15:11:00 -0500"), ("Tue Nov 24 15:11:00 2026", "15:11:00"),
        ("Di., 24. November 2026 um 15:11 Uhr", "15:11"), ("mar. 24 nov. 2026 à 15:11", "15:11"),
        ("martes, 24 de noviembre de 2026, a las 3:11 p. m.", "3:11 p. m."),
        ("martedì 24 novembre 2026 alle ore 15:11", "15:11"), ("24 nov 2026 om 15:11", "15:11"),
        ("terça-feira, 24 de novembro de 2026 às 15:11", "15:11"),
        ("tisdag den 24:e november 2026 kl. 15.11.00", "15.11.00"),
        ("2026-Nov-24T15:11Z", "15:11Z"),
        ("24NOV2026 - 15:11", "15:11"), ("24 Nov 2026 15:11 CET", "15:11 CET"),
    ])
    func `the date is rewritten, and the time of day is kept`(text: String, time: String) {
        #expect(MonthDate.numeric(text) == "2026-11-24" + (time.isEmpty ? "" : " \(time)"))
    }

    @Test(arguments: [
        "Nov 24 15:11", "24 Nov 15.11.00", "November 2026", "24 jui 2026", "24 Novem8er 2026",
        "due 24 Nov 2026", "24 Nov 202", "124 Nov 2026", "24 Nov 20260", "2026-11-24 15:11 UTC",
        "11/24/2026 3:11 p.m.", "24 No 2026", "",
        "24 Nov 2026" + String(repeating: " ", count: 200),
    ])
    func `other texts stay as they are`(text: String) { #expect(MonthDate.numeric(text) == nil) }

    @Test func `a short year comes last unless the order says otherwise`() {
        #expect(MonthDate.numeric("26-Nov-69") == "1969-11-26")
        #expect(MonthDate.numeric("26-Nov-24", isYearFirst: true) == "2026-11-24")
        #expect(MonthDate.numeric("24-Nov-2026", isYearFirst: true) == "2026-11-24")
    }

    @Test func `every month of every language is read in any form`() throws {
        var random = RandomSource(seed: 4)
        func padded(_ number: Int) -> String { number < 10 ? "0\(number)" : "\(number)" }
        var (texts, expected): ([String], [String?]) = ([], [])
        for language in Self.languages {
            for (index, name) in language.split(ascii: " ").enumerated() {
                let (day, year): (Int, Int) = (1 + random.below(28), 1_000 + random.below(9_000))
                let month: String = random.choose([name, name.uppercased(), name.lowercased()])
                let time: String = random.choose(["", " 3:11 PM", " 15:11:00+01:00"])
                let date: String = random.choose([
                    "\(day)-\(month)-\(year)", "\(month) \(day), \(year)",
                    "\(day). \(month) \(year)", "\(padded(day)) de \(month) de \(year)",
                    "\(year) \(month) \(day)",
                ])
                texts.append(date + time)
                expected.append("\(year)-\(padded(index + 1))-\(padded(day))\(time)")
            }
        }
        let header: [String] = ["unique_id", "script_name", "host_name", "file_name", "start_time"]
        let rows: String = table([header] + texts.map { ["a", "s", "h", "f", $0] })
        #expect(try ImportedFile(rows).events.map { $0["start_time"] } == expected)
        let objects: String = texts.map { "{\"stop_time\":\"\($0)\"}\n" }.joined()
        #expect(try ImportedFile(objects).events.map { $0["stop_time"] } == expected)
        let escaped: String = #"{"start_time":"24. M\u00e4r 2026"}"#
        #expect(try ImportedFile(escaped).events == [["start_time": "2026-03-24"]])
    }

    @Test func `any text gives nothing, or a date with a month`() {
        var random = RandomSource(seed: 5)
        let pieces: [String] = [
            "Nov", "mar", "Di", "de", "a", "Uhr", "ü\u{308}hr", "24", "2026", "0",
            "99999999999999999999",
            " ", " ", "-", ":", ".", ",", "\u{301}", "İ", "漢", "\0", "T",
        ]
        var dateCount: Int = 0
        for _ in 0..<sampleSize(20_000) {
            let text: String =
                random.choose(["", "24 Nov", "Nov 24 ", "Nov 24 15:"])
                + (0..<random.below(7)).map { _ in random.choose(pieces) }.joined()
            guard let date: String = MonthDate.numeric(text) else { continue }
            dateCount += 1
            #expect(["-11-", "-03-"].contains(String(date.dropFirst(4).prefix(4))), "\(text)")
            #expect(MonthDate.numeric(date) == nil, "\(text)")
        }
        #expect(dateCount > sampleSize(500))
    }
}
