import Linux
import Records

/// Finds what a running node or gateway does without, but would need after a restart.
struct RestartCheck: Sendable {
    /// The time between two looks, and the longest that a look-up may take.
    private static let periodNanoseconds: UInt64 = 5_000_000_000
    private static let unitDirectories: [String] = ["/etc/systemd/system", "/lib/systemd/system"]

    private let unit: String?
    private let listen: String?
    private let names: AddressBook
    private var nextLookAt: Instant = .zero
    /// Empty unless the unit is disabled.
    private(set) var disabledUnit: String = ""
    /// The running process has these from its cache.
    private(set) var unresolvedAddresses: [String] = []

    /// `unit`: the package's unit that runs this process, if one does.
    init(unit: String?, listen: String?, names: AddressBook) {
        (self.unit, self.listen, self.names) = (unit, listen, names)
    }

    /// Never waits for a name server. True if it has looked. A link that is down has a finding of its own.
    mutating func look(at links: [OutboundLink], now: Instant) -> Bool {
        guard now >= nextLookAt else { return false }
        nextLookAt = now.advanced(byNanoseconds: Self.periodNanoseconds)
        if let unit { disabledUnit = Self.isEnabled(unit) ? "" : unit }
        let used = links.filter { $0.connection != nil && !$0.isInProcess }.map(\.address)
        unresolvedAddresses = (used + [listen].compactMap(\.self)).filter {
            names.isFailing($0, after: Self.periodNanoseconds)
        }
        return true
    }

    /// Whether any other unit pulls this one in. Without access to systemd's files, it counts as enabled.
    private static func isEnabled(_ unit: String) -> Bool {
        unitDirectories.contains { directory in
            let has = { (folder: String) in
                SmallFile.exists("\(directory)/\(folder)/\(unit).service")
            }
            if has("multi-user.target.wants") { return true }
            return (try? SmallFile.names(in: directory))?.contains {
                ($0.hasSuffix(".wants") || $0.hasSuffix(".requires")) && has($0)
            } ?? true
        }
    }
}
