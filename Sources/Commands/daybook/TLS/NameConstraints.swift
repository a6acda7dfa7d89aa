import Bytes
import Linux

/// Chooses the names that a new web authority may vouch for: the given ones and their likely
/// neighbours, but no domain in which strangers get names.
struct NameConstraints {
    private static let listPath = "/usr/share/publicsuffix/public_suffix_list.dat"
    /// Top-level domains that the public DNS does not have.
    private static let privateDomains: Set<String> = [
        "corp", "home", "internal", "lan", "local", "localdomain", "localhost", "test",
    ]
    /// `db1` also permits `db2` and so on, up to this number.
    private static let lastSibling = 20

    /// The rules of the Public Suffix List; empty if it is not installed.
    private let suffixes: Set<Substring>

    static let system = NameConstraints(suffixList: try? SmallFile.read(listPath, limit: 4 << 20))

    init(suffixList: [UInt8]?) {
        let lines = (suffixList ?? []).split(separator: UInt8(ascii: "\n"))
        suffixes = Set(lines.map { Substring(decoding: $0, as: UTF8.self) })
    }

    /// The constraints in OpenSSL's notation. They permit all that the `present` ones do.
    func covering(_ names: [String], beside present: [String] = []) -> [String] {
        let networks =
            present.filter { $0.hasPrefix("permitted;IP:") }
            + names.compactMap { IPAddressText.parse(Array($0.utf8)) }.map {
                "permitted;IP:" + Self.network(of: $0)
            }
        let domains =
            present.filter { $0.contains(";DNS:") }
            + names.filter { !SetupHosts.isAddress($0) }.flatMap(constraints)
        // A kind of name that no constraint mentions would be unrestricted.
        let noAddress = ["excluded;IP:0.0.0.0/0.0.0.0", "excluded;IP:::/::"]
        return Set(domains.isEmpty ? ["permitted;DNS:invalid"] : domains)
            .union(networks.isEmpty ? noAddress : networks).sorted()
    }

    private func constraints(for name: String) -> [String] {
        let parent = Self.parent(of: name)
        if !parent.isEmpty, !isPublic(parent) { return ["permitted;DNS:\(parent)"] }
        let own = ([name] + (parent.isEmpty ? Self.siblings(of: name) : [])).map {
            "permitted;DNS:\($0)"
        }
        // A permitted name includes all below it, and a host may be called like a top-level domain.
        let mayBeSuffix = suffixes.isEmpty ? name.allSatisfy(\.isLetter) : isListed(name)
        return own + (mayBeSuffix ? ["excluded;DNS:.\(name)"] : [])
    }

    private func isPublic(_ domain: String) -> Bool {
        let labels = domain.split(separator: ".")
        if labels.count == 1 { return !Self.privateDomains.contains(domain) }
        if domain == "home.arpa" { return false }
        // The list spells international names in Unicode, so they cannot be looked up.
        if labels.count == 2, labels[0].hasPrefix("xn--") { return true }
        guard suffixes.isEmpty else { return isListed(domain) }
        // Most countries' registries look like co.uk or gouv.fr.
        return labels.count == 2 && labels[0].count <= 4 && labels[1].count == 2
    }

    private func isListed(_ domain: String) -> Bool {
        [domain, "*." + domain, "*." + Self.parent(of: domain)].contains {
            suffixes.contains($0[...])
        }
    }

    private static func parent(of name: String) -> String {
        String(name.drop { $0 != "." }.dropFirst())
    }

    private static func siblings(of label: String) -> [String] {
        let digits = label.reversed().prefix(while: \.isNumber).count
        return (1...lastSibling).map { number in
            let zeros = String(repeating: "0", count: max(0, digits - String(number).count))
            return "\(label.dropLast(digits))\(zeros)\(number)"
        }
    }

    /// The /64 of IPv6, the /16 of a private IPv4 address, and a public one alone.
    private static func network(of address: [UInt8]) -> String {
        let keptBytes: Int =
            switch (address.count, address[0], address[1]) {
            case (16, _, _): 8
            case (_, 10, _), (_, 127, _), (_, 172, 16...31), (_, 192, 168), (_, 100, 64...127): 2
            default: 4
            }
        let mask: [UInt8] = address.indices.map { $0 < keptBytes ? 0xFF : 0 }
        return IPAddressText.text(zip(address, mask).map { $0 & $1 }) + "/"
            + IPAddressText.text(mask)
    }
}
