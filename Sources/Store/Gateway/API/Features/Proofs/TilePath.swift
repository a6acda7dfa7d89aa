import PeerWire

extension TreeItem {
    /// Reads `LEVEL/NUMBER` or `entries/NUMBER`, where `.p/WIDTH` may follow; the number in groups of three
    /// digits, all but the last behind an `x`. nil for everything else.
    init?(path: String) {
        var parts = path.split(separator: "/", omittingEmptySubsequences: false)[...]
        guard let level = parts.popFirst() else { return nil }
        var width: UInt32 = 256
        if parts.count > 1, parts[parts.endIndex - 2].hasSuffix(".p") {
            guard let last = parts.popLast(), let number = UInt32(last), "\(number)" == last,
                (1..<256).contains(number), let name = parts.popLast()
            else { return nil }
            width = number
            parts.append(name.dropLast(2))
        }
        guard let number = Self.number(parts) else { return nil }
        if level == "entries" {
            self = .leafEntries(number: number, width: width)
        } else if let known = UInt32(level), "\(known)" == level, known < 64 {
            self = .tile(level: known, number: number, width: width)
        } else {
            return nil
        }
    }

    private static func number(_ groups: ArraySlice<Substring>) -> UInt64? {
        guard (1...5).contains(groups.count), groups.count == 1 || groups.first != "x000" else {
            return nil
        }
        var number: UInt64 = 0
        for (place, group) in groups.enumerated() {
            let isLast = place == groups.count - 1
            let digits = isLast ? group : group.dropFirst()
            guard isLast || group.first == "x", digits.utf8.count == 3,
                digits.utf8.allSatisfy({ (0x30...0x39).contains($0) }), let value = UInt64(digits)
            else { return nil }
            number = number * 1_000 + value
        }
        return number
    }
}
