import Bytes
import CommandLine
import Linux
import Records

/// The hosts of a new cluster, in the order of their nodes' numbers.
struct SetupHosts: Equatable {
    /// Lower case, without ports.
    let names: [String]

    /// Reads `db1.example.com,db2.example.com,db3.example.com`.
    init(_ text: String) throws(UsageError) {
        let names = try Self.names(in: text)
        switch names.count {
        case 0: throw UsageError("--hosts names no host")
        case 1:
            throw UsageError("one host needs no cluster: `daybook serve` is for a single host")
        case 2:
            throw UsageError(
                "two hosts are no safer than one, because both have to run: name three or five")
        case 3...Limits.members: self.names = names
        default:
            throw UsageError("\(names.count) hosts are too many: at most \(Limits.members)")
        }
    }

    /// Any number of hosts, each once.
    static func names(in text: String) throws(UsageError) -> [String] {
        var names: [String] = []
        for part in text.split(separator: ",") {
            let name = withoutBrackets(
                part.split(separator: " ").joined(separator: " ").lowercased())
            guard !name.isEmpty else { continue }
            try Self.check(name)
            guard !names.contains(where: { isSameHost($0, name) }) else {
                throw UsageError("\(name) is named twice: each host runs one node")
            }
            names.append(name)
        }
        return names
    }

    /// Removes the brackets around an IPv6 address, and changes nothing else.
    private static func withoutBrackets(_ name: String) -> String {
        let inner = String(name.dropFirst().dropLast())
        return name == "[\(inner)]" && inner.contains(":") && isAddress(inner) ? inner : name
    }

    /// Compares addresses by value, since one of IPv6 has several spellings. Looks up no name.
    static func isSameHost(_ one: String, _ other: String) -> Bool {
        guard let first = try? SocketAddress.numeric(endpoint(one, port: 0)),
            let second = try? SocketAddress.numeric(endpoint(other, port: 0))
        else { return one == other }
        return first.number == second.number
    }

    private static func check(_ name: String) throws(UsageError) {
        if isAddress(name) || isDomainName(name) { return }
        let parts = name.split(separator: ":", omittingEmptySubsequences: false)
        let host: String = withoutBrackets(parts.dropLast().joined(separator: ":"))
        if parts.count == 2 || name.hasPrefix("["), isAddress(host) || isDomainName(host) {
            throw UsageError("\(name) has a port: name the host alone, and give --port")
        }
        throw UsageError("\"\(name)\" is not a valid host name or IP address")
    }

    /// Whether it is a numeric address, IPv6 without brackets.
    static func isAddress(_ name: String) -> Bool { IPAddressText.parse(Array(name.utf8)) != nil }

    /// Letters, digits and hyphens between dots; the last part is no number (RFC 1123 section 2.1).
    private static func isDomainName(_ name: String) -> Bool {
        let parts = name.split(separator: ".", omittingEmptySubsequences: false)
        return name.utf8.count <= 253 && UInt64(parts.last ?? "") == nil
            && parts.allSatisfy { part in
                (1...63).contains(part.utf8.count) && part.first != "-" && part.last != "-"
                    && part.utf8.allSatisfy { byte in
                        switch byte {
                        case UInt8(ascii: "a")...UInt8(ascii: "z"),
                            UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"):
                            true
                        default: false
                        }
                    }
            }
    }

    /// `host:port`, with brackets around IPv6.
    static func endpoint(_ host: String, port: UInt16) -> String {
        host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
    }
}
