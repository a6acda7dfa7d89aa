import Bytes
import CommandLine
import Crypto
import Diagnosis
import Linux
import Records
import Server

/// The directory `DATA/tls` of a host that certifies itself: one authority for HTTPS, one for peers,
/// and the host's own certificates.
///
/// A holder's key is written once and kept. So a renewal is one rename, a kill never parts a key from
/// its certificate, and an invitation's pin outlasts renewals.
struct HostCertificates: Sendable {
    /// The files that a joining host needs.
    static let sharedFiles = ["ca.key", "ca.pem", "peer-ca.key", "peer-ca.pem"]
    static let lockOutAdvice =
        "The old host keeps the cluster's keys. Unless its disk is wiped, lock it out with "
        + "`daybook tls replace-peer-ca`: see \"A stolen host\" in "
        + "\(Installation.guides)/runbooks.md."

    let directory: String

    init(data: String) { directory = "\(data)/tls" }

    /// nil unless `directory` is that of a host.
    init?(existing directory: String) {
        self.directory = directory
        guard SmallFile.exists(lockPath) else { return nil }
    }

    /// The file that clients trust.
    var webAuthority: String { webIssuer.certificate }
    var web: TLSFiles { files("web", authority: nil) }
    var node: TLSFiles { files("node", authority: peerIssuer.certificate) }
    var gateway: TLSFiles { files("gateway", authority: peerIssuer.certificate) }

    private var webIssuer: StoredAuthority { StoredAuthority("ca", in: directory) }
    private var peerIssuer: StoredAuthority { StoredAuthority("peer-ca", in: directory) }
    private var lockPath: String { "\(directory)/renewal.lock" }

    private func files(_ name: String, authority: String?) -> TLSFiles {
        let paths = TLSCommand.paths(directory, name)
        return TLSFiles(certificate: paths.certificate, key: paths.key, authority: authority)
    }

    /// The key of the hosts' reports to each other; nil without an authority for peers.
    func reportKey() -> SecretKey? {
        (try? peerIssuer.read()).map { SecretKey(for: "daybook host report", from: $0.key) }
    }

    // MARK: Commands

    /// Creates the authorities that are missing, or adopts the one for HTTPS from `source`. Fails
    /// unless it may vouch for all `names`. Returns warnings.
    func prepare(names: [String], adopting source: String?) throws -> [String] {
        let adopted = try source.map { source in
            let stored = StoredAuthority("ca", in: source)
            let authority = try stored.read()
            try Self.checkDates(of: stored)
            try Self.check(names, against: authority, in: stored.certificate)
            return authority
        }
        return try asOwner {
            if let adopted { try adopt(adopted) }
            let authority = try loadWebAuthority(for: names)
            _ = try loadPeerAuthority()
            let strangers = ["unrelated.example", "203.0.113.254"]
            guard try strangers.contains(where: { try Self.permits($0, authority) }) else {
                return []
            }
            return [
                "the certificate authority in \(webAuthority) has no name constraints for names or for addresses, and every host holds its "
                    + "key: whoever steals a host can pose as any website to clients that trust it"
            ]
        }
    }

    /// Creates the authorities that are missing. A new one for HTTPS permits `names`.
    func createAuthorities(for names: [String]) throws {
        guard !webIssuer.exists || !peerIssuer.exists else { return }
        try locked {
            _ = try loadWebAuthority(for: names, isChecked: true)
            _ = try loadPeerAuthority()
        }
    }

    func refusedNames(among names: [String]) throws -> [String] {
        let authority = try locked { try Self.load(webIssuer) }
        return try names.filter { try !Self.permits($0, authority) }
    }

    private func adopt(_ authority: CertifiedKey) throws {
        guard try !webIssuer.exists || webIssuer.read().key == authority.key else {
            throw CommandFailure(
                .local,
                "this host already has another certificate authority, \(webAuthority), which clients may "
                    + "trust. Leave out --ca-dir, or see \"Replace the web authority\" in the guide tls.md"
            )
        }
        try webIssuer.write(authority)
    }

    /// Makes the authority in `source` that of the peers. The server's next look issues from it.
    func replacePeerAuthority(from source: String) throws {
        let authority = try StoredAuthority("ca", in: source).read()
        guard Self.isRoot(authority), authority.key != (try? webIssuer.read())?.key else {
            throw CommandFailure(
                .local,
                "peers need a certificate authority of their own: create one with `daybook tls make-ca`"
            )
        }
        try asOwner { try peerIssuer.write(authority) }
    }

    /// Extends the web authority if it is near its end or not yet valid, and says whether it did.
    /// No server does that unasked, since clients need the new file.
    func extendWebAuthority(withinDays days: Int64) throws -> Bool {
        try asOwner {
            let authority = try webIssuer.load()
            let margin = max(days, RenewalState.authorityWarningDays)
            guard try !Self.isValid(webAuthority, forDays: margin) else { return false }
            guard Self.isRoot(authority) else {
                throw CommandFailure(
                    .local,
                    "only its issuer can extend \(webAuthority). Get a new certificate for "
                        + "the same key, and copy ca.pem and ca.key to \(directory) on each host")
            }
            try webIssuer.replace(authority, by: CertificateAuthority.extended(authority))
            return true
        }
    }

    /// Widens the web authority's name constraints. Its key stays, so the new `ca.pem` also verifies
    /// the certificates that are in use.
    func permit(_ names: [String]) throws {
        try asOwner {
            let authority = try webIssuer.load()
            guard Self.isOwnAuthority(webAuthority) else {
                throw CommandFailure(.local, "only its issuer can change \(webAuthority)")
            }
            let constraints = NameConstraints.system.covering(
                names, beside: try CertificateAuthority.webConstraints(of: authority))
            try webIssuer.replace(
                authority, by: CertificateAuthority.extended(authority, webConstraints: constraints)
            )
        }
    }

    /// Runs `body` as the owner of the data directory, so that root leaves files that the service can
    /// read, and follows none of the service's links.
    private func asOwner<Value>(_ body: () throws -> Value) throws -> Value {
        let place = SmallFile.parent(of: directory)
        guard SystemUser.isRoot, let owner = SystemUser(id: try SmallFile.owner(of: place))
        else { return try locked(body) }
        return try owner.impersonate { Result { try locked(body) } }.get()
    }

    private func locked<Value>(_ body: () throws -> Value) throws -> Value {
        try SmallFile.createDirectory(directory)
        let lock = try SharedFile(lockPath, creates: true)
        try lock.lock(0)
        let value = try body()
        _ = consume lock
        return value
    }

    // MARK: Renewal

    /// Issues the certificate for HTTPS if it is missing or due. False if the one in its place has
    /// another issuer, and is therefore left alone. `isChecked`: the caller deals with refused names.
    func renewWeb(names: [String], isChecked: Bool = false) throws -> Bool {
        try locked {
            if SmallFile.exists(web.certificate) {
                // An unreadable file is an error, and not another issuer's.
                let issuer = try TLSCertificate(reading: web.certificate).issuer
                let isOwn =
                    try issuer.hasPrefix(Self.webPrefix)
                    || webIssuer.exists && isSigned(web.certificate, by: webIssuer.read())
                guard isOwn else { return false }
            }
            let authority = try loadWebAuthority(for: names, isChecked: isChecked)
            // The issuer of an adopted authority may have constraints that are unknown here.
            let short = try Self.shortName(beside: names).filter {
                try Self.isOwnAuthority(webAuthority) && Self.permits($0, authority)
            }
            try renew(.web(names + short), by: authority)
            return true
        }
    }

    /// Issues the certificates of node and gateway if they are missing or due.
    func renewPeers(of node: NodeID) throws {
        try locked {
            let authority = try loadPeerAuthority()
            for holder in CertificateHolder.peers(of: node) { try renew(holder, by: authority) }
        }
    }

    private func renew(_ holder: CertificateHolder, by authority: CertifiedKey) throws {
        let paths = TLSCommand.paths(directory, holder.file)
        let key = SmallFile.exists(paths.key) ? try Self.read(paths.key) : nil
        if key != nil, let present = try? TLSCertificate(reading: paths.certificate),
            holder.matches(present), try isSigned(paths.certificate, by: authority),
            try Self.isValid(paths.certificate, forDays: Int64(TLSRenewal.standardMargin))
        {
            return
        }
        let made = try holder.certify(by: authority, keptKey: key)
        if key == nil {
            if SmallFile.exists(paths.certificate) {
                try SmallFile.removeDurably(paths.certificate)
            }
            try SmallFile.writeDurably(paths.key, made.key)
        }
        let chain = Self.isRoot(authority) ? [] : authority.certificate
        try SmallFile.writeDurably(paths.certificate, made.certificate + chain)
    }

    // MARK: Authorities

    private static let webPrefix = CertificateView.webAuthorityPrefix

    private static func isOwnAuthority(_ file: String) -> Bool {
        (try? TLSCertificate(reading: file))?.name.hasPrefix(webPrefix) == true
    }

    /// This host's name without its domain, if the first of `names` is its full one.
    private static func shortName(beside names: [String]) -> [String] {
        let short = ThisHost.name.lowercased()
        return names.first?.hasPrefix(short + ".") == true && !names.contains(short) ? [short] : []
    }

    private func loadWebAuthority(for names: [String], isChecked: Bool = false) throws
        -> CertifiedKey
    {
        // An authority that has issued a certificate is lost, and a new one would lock clients out.
        let issuer = (try? TLSCertificate(reading: web.certificate))?.issuer ?? ""
        if !webIssuer.exists, !issuer.hasPrefix(Self.webPrefix) {
            // Trust stores tell the authorities of several clusters apart by name.
            let name = Self.webPrefix + String(UInt32.random(in: 0x1000_0000 ... .max), radix: 16)
            try webIssuer.write(
                CertificateAuthority.make(
                    name: name,
                    webConstraints: NameConstraints.system.covering(
                        names + Self.shortName(beside: names))))
        }
        let authority = try Self.load(webIssuer)
        if !isChecked { try Self.check(names, against: authority, in: webAuthority) }
        return authority
    }

    /// Each host extends its own copy.
    private func loadPeerAuthority() throws -> CertifiedKey {
        if !peerIssuer.exists, !SmallFile.exists(node.certificate) {
            try peerIssuer.write(CertificateAuthority.make(name: "daybook peer authority"))
        }
        let authority = try Self.load(peerIssuer)
        if try Self.isValid(peerIssuer.certificate, forDays: Int64(TLSRenewal.standardMargin)) {
            return authority
        }
        let extended = try CertificateAuthority.extended(authority)
        try peerIssuer.write(extended)
        return extended
    }

    private static func load(_ stored: StoredAuthority) throws -> CertifiedKey {
        guard SmallFile.exists(stored.key) else {
            throw CommandFailure(
                .local, "\(stored.key) is missing: copy it from another host of the cluster")
        }
        return try stored.load()
    }

    private static func checkDates(of stored: StoredAuthority) throws {
        guard try !isValid(stored.certificate, forDays: 0) else { return }
        throw CommandFailure(.local, "\(stored.certificate) has run out or is not yet valid")
    }

    private static func check(_ names: [String], against authority: CertifiedKey, in file: String)
        throws
    {
        let refused = try names.filter { try !permits($0, authority) }
        guard let name = refused.first else { return }
        let remedy =
            isOwnAuthority(file)
            ? "On each present host, run `daybook tls renew --dir "
                + "\(ShellWord.quoted(SmallFile.parent(of: file))) --permit \(refused.joined(separator: ","))`. "
                + "Give all clients the new ca.pem, and then try again"
            : "Use a name in the domain or network of the other hosts, or see "
                + "\"Replace the web authority\" in the guide tls.md"
        throw CommandFailure(
            .local,
            "\(name) is outside the name constraints of \(file), so clients would refuse it. \(remedy)"
        )
    }

    private static func permits(_ name: String, _ authority: CertifiedKey) throws -> Bool {
        let probe = try CertificateHolder.web([name]).certify(by: authority)
        return CertificateAuthority.permits(probe.certificate, authority: authority.certificate)
    }

    private static func isRoot(_ authority: CertifiedKey) -> Bool {
        CertificateAuthority.hasSigned(authority.certificate, authority: authority.certificate)
    }

    private func isSigned(_ file: String, by authority: CertifiedKey) throws -> Bool {
        CertificateAuthority.hasSigned(try Self.read(file), authority: authority.certificate)
    }

    private static func isValid(_ file: String, forDays days: Int64) throws -> Bool {
        let certificate = try TLSCertificate(reading: file)
        let now = Clock.wallMicroseconds() / 1_000_000
        return certificate.start <= now && now + days * 86_400 < certificate.end
    }

    private static func read(_ file: String) throws(SystemError) -> [UInt8] {
        try SmallFile.read(file, limit: TLSCommand.limit)
    }
}
