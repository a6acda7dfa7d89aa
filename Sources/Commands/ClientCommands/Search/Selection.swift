import CommandLine
import JSON
import Linux
import Queries
import Records
import Times

// How `search`, `export`, `report` and `erase` select events.

extension Flag {
    /// The first flags of each of these commands.
    static let selection: [Flag] = [
        .query,
        .value(
            "since", "TIME", "only events that started at or after TIME: 2026-03-01, yesterday, 24h"
        ).withoutVariable,
        .value(
            "before", "TIME",
            "only events that started before TIME. Dates are in this machine's time zone"
        ).withoutVariable,
    ]

    static let asOf: Flag = .value(
        "as-of", "TIME",
        "events as Daybook knew them at TIME. A date means its end; a number is a "
            + "sequence, as in `daybook history`"
    ).withoutVariable

    /// `--from`, for a reader's first revision.
    static func start(_ verb: String, default: String? = nil) -> Flag {
        .value(
            "from", "WHEN",
            "\(verb) this sequence, or the first revision recorded since this time: 2026-03-01, yesterday, 24h"
                + (`default`.map { " (default: \($0))" } ?? ""))
    }

    static let writtenBy: Flag = .value(
        "written-by", "ID", "only revisions that the token with this id wrote"
    ).withoutVariable

    /// `--search`, where a command has no operand for it.
    static let text: Flag = .value("search", "TEXT", "only events that contain this exact text")
    static let textAttribute: Flag = .value(
        "attribute", "NAME", "apply --search to this attribute only")
}

/// One condition of `--filter`, `--since` or `--before`.
struct GivenFilter {
    let flag: String
    /// The value as the user wrote it.
    let value: String
    /// The condition as `--filter` would take it.
    let filter: String

    /// Whether it means another moment at each run.
    var isRelative: Bool {
        guard let (condition, value) = EventCondition.named(in: filter) else { return false }
        switch condition.meaning {
        case .since, .until: return RelativeTime(value ?? "") != nil
        default: return false
        }
    }

    /// The flag's value, with a relative time as the moment that `resolved` has.
    func value(in resolved: String) -> String {
        flag == "filter" ? resolved : String(resolved.drop { $0 != ":" }.dropFirst())
    }
}

extension Arguments {
    /// `--since` and `--before` are the filters on the start time.
    var givenFilters: [GivenFilter] {
        all("filter").map { GivenFilter(flag: "filter", value: $0, filter: $0) }
            + [("since", "since"), ("before", "until_time")].compactMap { flag, name in
                value(flag).map { GivenFilter(flag: flag, value: $0, filter: "\(name):\($0)") }
            }
    }

    /// The filters to send, with their times as moments. If they are stored, a relative time stays
    /// as it is, and the gateway refuses it.
    func filters(areStored: Bool = false) throws(UsageError) -> [String] {
        for flag in ["since", "before"] where value(flag)?.allSatisfy(\.isWhitespace) == true {
            throw UsageError("--\(flag) is empty: give a time, such as 2026-03-01 or yesterday")
        }
        if let since = value("since"), since == value("before") {
            throw UsageError(
                "--since and --before are the same, so the period is empty. For one day, "
                    + "give the next day as --before")
        }
        let times = TypedTimes(self)
        return try givenFilters.map { given throws(UsageError) in
            areStored && given.isRelative
                ? given.filter : try times.filter(given.filter, in: given.flag)
        }
    }

    func asOf() throws(UsageError) -> String? {
        guard let text = try moment("as-of") else { return nil }
        return try TypedTimes(self).end(of: text, in: "as-of")
    }

    /// The value of `--from`: a sequence of at most `limit`, or a time.
    func start(limit: UInt64 = .max >> 2) throws(UsageError) -> String? {
        guard let text = try moment("from") else { return nil }
        let isNumber = text.dropFirst(text.hasPrefix("+") ? 1 : 0).allSatisfy(\.isNumber)
        guard isNumber else { return try TypedTimes(self).start(text, in: "from") }
        return try number("from", in: 0...limit).map { "\($0)" }
    }

    /// A time or a sequence, as it was typed.
    private func moment(_ flag: String) throws(UsageError) -> String? {
        guard let text = value(flag) else { return nil }
        guard !text.allSatisfy(\.isWhitespace) else {
            throw UsageError("--\(flag) is empty: give a time, such as 2026-03-01, or a sequence")
        }
        return text
    }

    /// The id in `--written-by`, which may also be a whole token. Its secret is never sent or printed.
    func writtenBy() throws(UsageError) -> String? {
        guard let text = value("written-by") else { return nil }
        let parts = text.split(separator: "_")
        let digits = Array((parts.count > 2 && parts[0] == "dbk" ? parts[2] : text[...]).utf8)
        guard let id = TokenID(digits.span) else {
            throw UsageError(
                "--written-by takes the 16 digits of a token's id: see `daybook token list`")
        }
        return id.description
    }

    /// Rejects `--since` and `--before` for output that goes by recording time. `what` names it.
    func refuseStartTimes(in what: String, use alternative: String) throws(UsageError) {
        guard let flag = ["since", "before"].first(where: { value($0) != nil }) else { return }
        throw UsageError(
            "\(what) goes by when events were recorded, and --\(flag) by when they started: use "
                + alternative)
    }

    /// After an empty result: names the applications in the selection that do not exist.
    func warnOfUnknownApplications() {
        let query = try? TypedQuery(value("query") ?? "", now: .now, times: TimeReading())
        var names: [String] = (query?.query.expression.terms ?? []).compactMap { term in
            guard case .pattern(.application, let pattern) = term, pattern.parts.count == 1 else {
                return nil
            }
            return String(decoding: pattern.parts[0], as: UTF8.self).lowercased()
        }
        names += all("filter").filter { $0.hasPrefix("application:") }.map {
            String($0.trimmingPrefix("application:"))
        }
        names.removeAll(where: \.isEmpty)
        guard !names.isEmpty else { return }
        var slugs: [String] = []
        // A token that may not list applications is refused if it names one beyond its reach.
        let listed: Void? = try? DirectoryCall.pages("applications", self) { page, rows in
            slugs += rows.map { page.text("slug", $0) }
        }
        for name in names where listed != nil && !slugs.contains(name) {
            let advice: String =
                Spelling.nearest(to: name, among: slugs).map { "did you mean \($0)?" }
                ?? "`daybook application list` shows them"
            Warnings.print("warning: there is no application \(name); \(advice)")
        }
    }
}
