import Bytes
import Records

/// Dates with the name of a month.
///
/// Only the date is rewritten. The time of day and any offset stay as they are, so a time without
/// an offset is still read in its application's zone.
enum MonthDate {
    private struct Token {
        /// The token's letters in lower case and without accents; empty for a number.
        var word: String = ""
        var number: Int = 0
        var digits: Int = 0
        /// The index of the scalar after it.
        var end: Int = 0
    }

    /// English, German, French, Spanish, Italian, Dutch, Portuguese and Swedish.
    private static let monthNames: [String] = [
        "january januar janner jaenner janvier enero gennaio januari janeiro",
        "february februar feber fevrier febrero febbraio februari fevereiro",
        "march marz maerz mrz mars marzo maart mrt marco",
        "april avril abril aprile",
        "may mai mayo maggio mei maio maj",
        "june juni juin junio giugno junho",
        "july juli juillet julio luglio julho",
        "august aout agosto augustus augusti",
        "september septembre septiembre setiembre settembre setembro",
        "october oktober octobre octubre ottobre outubro",
        "november novembre noviembre novembro",
        "december dezember decembre diciembre dicembre dezembro",
    ]
    private static let weekdayNames: String = """
        monday tuesday wednesday thursday friday saturday sunday \
        montag dienstag mittwoch donnerstag freitag samstag sonnabend sonntag \
        lundi mardi mercredi jeudi vendredi samedi dimanche \
        lunes martes miercoles jueves viernes sabado domingo \
        lunedi martedi mercoledi giovedi venerdi sabato domenica \
        maandag dinsdag woensdag donderdag vrijdag zaterdag zondag \
        segunda terca quarta quinta sexta \
        mandag tisdag onsdag torsdag fredag lordag sondag
        """
    /// Between the parts of a date: ordinal endings, articles and prepositions.
    private static let fillers: Set<String> = [
        "st", "nd", "rd", "th", "er", "e", "a", "o", "of", "the", "de", "del", "den", "le", "feira",
    ]
    /// Between a date and its time of day.
    private static let connectors: Set<String> = [
        "at", "um", "a", "la", "las", "alle", "ore", "om", "as", "kl", "klockan", "t",
    ]

    /// Each name, and each beginning of three letters or more that only one month has.
    private static let months: [String: Int] = {
        var found: [String: Set<Int>] = [:]
        for (index, names) in monthNames.enumerated() {
            for prefix in prefixes(of: names, from: 3) {
                found[prefix, default: []].insert(index + 1)
            }
        }
        return found.compactMapValues { $0.count == 1 ? $0.first : nil }
    }()
    private static let weekdays: Set<String> = Set(prefixes(of: weekdayNames, from: 2))

    private static func prefixes(of names: String, from shortest: Int) -> [String] {
        names.split(ascii: " ").flatMap { name in
            (shortest...name.count).map { String(name.prefix($0)) }
        }
    }

    /// `2026-11-24 3:11 PM` for `November 24, 2026 3:11 PM`; nil if the text begins with no such date.
    /// `isYearFirst`: `26-Nov-24` is in 2026. Whether the day exists is checked later.
    static func numeric(_ text: String, isYearFirst: Bool = false) -> String? {
        guard text.utf8.count <= Limits.wordedTimeBytes else { return nil }
        let scalars: [Unicode.Scalar] = Array(text.unicodeScalars)
        let tokens: [Token] = tokens(scalars).filter { !fillers.contains($0.word) }
        // `mar.` is March, and also Tuesday in three of the languages.
        if let date: String = numeric(tokens, scalars, isYearFirst) { return date }
        guard let first: Token = tokens.first, weekdays.contains(first.word) else { return nil }
        return numeric(Array(tokens.dropFirst()), scalars, isYearFirst)
    }

    private static func numeric(
        _ tokens: [Token], _ scalars: [Unicode.Scalar], _ isYearFirst: Bool
    ) -> String? {
        guard tokens.count >= 3 else { return nil }
        let isMonthFirst: Bool = tokens[0].digits == 0
        guard let month: Int = months[tokens[isMonthFirst ? 0 : 1].word] else { return nil }
        var (day, year): (Token, Token) = (tokens[isMonthFirst ? 1 : 0], tokens[2])
        var rest: ArraySlice<Unicode.Scalar> = scalars[year.end...]
        let beginsTime: Bool =
            year.digits <= 2 && (rest.first == ":" || rest.first == ".")
            && rest.dropFirst().first.flatMap { digit($0) } != nil
        if beginsTime {
            // `Tue Nov 24 15:11:00 2026`, as C's ctime writes it.
            let last: Token = tokens[tokens.count - 1]
            guard last.digits == 4, last.end == scalars.count, scalars[last.end - 5] == " " else {
                return nil
            }
            rest = scalars[(year.end - year.digits)..<(last.end - 5)]
            year = last
        } else if !isMonthFirst, day.digits == 4 || isYearFirst && year.digits <= 2 {
            swap(&day, &year)
        }
        guard (1...2).contains(day.digits), year.digits == 2 || year.digits == 4 else { return nil }
        // Two-digit years are read as by POSIX strptime, and by `WrittenTime`.
        let fullYear: Int = year.number + (year.digits == 4 ? 0 : year.number < 69 ? 2_000 : 1_900)
        let date: String = "\(padded(fullYear, 4))-\(padded(month, 2))-\(padded(day.number, 2))"
        let time: String = timeOfDay(Array(rest))
        return time.isEmpty ? date : "\(date) \(time)"
    }

    /// Extracts the time of day from the text after a date, dropping words and signs around it.
    private static func timeOfDay(_ scalars: [Unicode.Scalar]) -> String {
        let tokens: [Token] = tokens(scalars)
        let start: Int = tokens.prefix { connectors.contains($0.word) }.last?.end ?? 0
        var end: Int = scalars.count
        if let last: Token = tokens.last, last.word == "uhr" || last.word == "uur" {
            end = last.end - 3
        }
        var time: ArraySlice<Unicode.Scalar> = scalars[start..<max(start, end)]
        // A sign directly before a digit is an offset, which no date without a time may have.
        while let first: Unicode.Scalar = time.first,
            first.properties.isWhitespace || ",.:".unicodeScalars.contains(first)
                || first == "-" && time.dropFirst().first == " "
        {
            time = time.dropFirst()
        }
        while time.last?.properties.isWhitespace == true { time = time.dropLast() }
        return String(String.UnicodeScalarView(time))
    }

    /// Runs of letters and runs of digits.
    private static func tokens(_ scalars: [Unicode.Scalar]) -> [Token] {
        var tokens: [Token] = []
        for (index, scalar) in scalars.enumerated() {
            let value: Int? = digit(scalar)
            let isMark: Bool = (0x300...0x36F).contains(scalar.value)
            guard value != nil || isMark || scalar.properties.isAlphabetic else { continue }
            let continues: Bool =
                tokens.last.map { $0.end == index && ($0.digits > 0) == (value != nil) } ?? false
            var token: Token = continues ? tokens.removeLast() : Token()
            token.end = index + 1
            if let value {
                token.digits += 1
                if token.digits <= 4 { token.number = token.number * 10 + value }
            } else if !isMark {
                token.word += folded(scalar)
            }
            tokens.append(token)
        }
        return tokens
    }

    private static func digit(_ scalar: Unicode.Scalar) -> Int? {
        (0x30...0x39).contains(scalar.value) ? Int(scalar.value) - 0x30 : nil
    }

    private static func folded(_ letter: Unicode.Scalar) -> String {
        let lower: String = letter.properties.lowercaseMapping
        return switch lower {
        case "à", "á", "ä", "å", "ª": "a"
        case "ç": "c"
        case "è", "é": "e"
        case "ì", "í": "i"
        case "ö", "º": "o"
        case "û": "u"
        default: lower
        }
    }

    private static func padded(_ number: Int, _ digits: Int) -> String {
        let text = String(number)
        return String(repeating: "0", count: max(digits - text.count, 0)) + text
    }
}
