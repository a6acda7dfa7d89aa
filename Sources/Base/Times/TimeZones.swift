import Records

/// The time zones that a machine knows, by their names in the tz database.
package struct TimeZones: Sendable {
    /// All that is known without a tz database.
    package static let utc = TimeZones([:])

    private let rules: [String: ZoneRules]

    package init(_ rules: [String: ZoneRules]) {
        self.rules = rules.merging(["UTC": .utc]) { known, _ in known }
    }

    package var count: Int { rules.count }

    /// Whether there is a zone of exactly this name.
    package func contains(_ name: String) -> Bool { rules[name] != nil }

    package subscript(name: String) -> ZoneRules? { rules[name] }

    /// A name of the zone with these rules, if possible one such as Europe/Vienna.
    package func name(of zone: ZoneRules) -> String? {
        let names = rules.filter { $0.value == zone }.keys.sorted()
        return names.first { $0.contains("/") } ?? names.first
    }

    /// The name that somebody may have meant: of the same letters, of the same place, or one that
    /// differs little; nil when none is close.
    package func nearest(to text: String) -> String? {
        let word = String(text.lowercased().map { $0 == " " ? "_" : $0 })
        let names = rules.keys.sorted()
        let lowercased = names.map { $0.lowercased() }
        let found =
            lowercased.firstIndex(of: word) ?? lowercased.firstIndex { $0.hasSuffix("/" + word) }
            ?? Spelling.nearest(to: word, among: lowercased).flatMap(lowercased.firstIndex)
        return found.map { names[$0] }
    }
}
